// The part of the page's address after the #. It names a view, and has the view's filters, as in #jobs=Digest. So a
// reload, the Back button and a link sent to a colleague all show the same list.

const parts = () => new URLSearchParams(location.hash.slice(1).replaceAll('+', '%2B'));

/** The view's name, and its filter or path. */
export const viewInAddress = () => [...parts()][0] ?? ['', ''];

/**
 * A further filter of the view.
 * @param {string} name
 */
export const inAddress = (name) => parts().get(name) ?? '';

/**
 * Writes a filter into the address. It adds no step to the browser's history, and does not open the view again.
 * @param {string} name The view's name, or that of a further filter.
 * @param {string} value
 */
export function keepInAddress(name, value) {
  const all = parts();
  all.set(name, value);
  const written = [...all].filter(([, text], i) => i === 0 || text !== '')
    .map(([key, text]) => (text === '' ? key : `${key}=${encodeURIComponent(text)}`));
  history.replaceState(null, '', `#${written.join('&')}`);
  dispatchEvent(new Event('addresskept'));
}
