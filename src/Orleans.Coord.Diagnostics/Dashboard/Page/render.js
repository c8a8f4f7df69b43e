// Changes the page in place. An element that is still wanted stays the same element, so it keeps the reader's focus,
// selection and scroll position, and a click that has begun on it.

// Elements of a list need a `key`. A control is known by its text, so that it never turns into another one.
const identity = (node) => `${node.nodeName} ${node.dataset?.key
  ?? (['A', 'BUTTON'].includes(node.nodeName) ? node.textContent : node.classList?.[0])}`;

const hasFocus = (node) => node.contains(document.activeElement);
const isSelected = (node) => !getSelection().isCollapsed && node.contains(getSelection().anchorNode);

function update(old, wanted) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== wanted.data) old.data = wanted.data;
    return;
  }
  for (const name of old.getAttributeNames()) {
    // The reader decides whether details are open. `passFocus` may have made the element able to hold the focus.
    if (!wanted.hasAttribute(name) && name !== 'open' && name !== 'tabindex') old.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  old.onclick = wanted.onclick;
  render(old, [...wanted.childNodes]);
}

function remove(node) {
  // Somebody who is copying a row may finish that. The row shows that it is gone.
  if (node.dataset?.key && isSelected(node)) node.dataset.gone = '';
  else node.remove();
}

const linksOf = (node) => (node.nodeName === 'A' ? [node] : [...node.querySelectorAll('a')]);

// The focus goes to the same place in what follows, or else the next Tab would begin at the top of the page. It never
// goes to another button, which the reader might press unawares.
function passFocus(heir, link) {
  const target = linksOf(heir)[link] ?? heir;
  if (target.nodeName !== 'A' && target.tabIndex < 0) target.tabIndex = -1;
  target.focus({ preventScroll: true });
}

/** Makes the children of `parent` look like `children`, which are new nodes or texts. */
export function render(parent, ...children) {
  const unused = new Map();
  for (const old of parent.childNodes) unused.set(identity(old), [...unused.get(identity(old)) ?? [], old]);
  const nodes = children.flat(Infinity).filter((child) => child !== null && child !== undefined).map((child) => {
    const wanted = child instanceof Node ? child : document.createTextNode(child);
    const old = unused.get(identity(wanted))?.shift();
    if (old) update(old, wanted);
    return old ?? wanted;
  });
  const gone = [...unused.values()].flat();
  const focused = gone.find(hasFocus);
  const place = focused && [...parent.children].indexOf(focused);
  const link = focused && linksOf(focused).indexOf(document.activeElement);
  gone.forEach(remove);
  let next = parent.firstChild;
  for (const node of nodes) {
    while (gone.includes(next)) next = next.nextSibling;
    // A node that is moved loses the focus and the selection, so the others move around it.
    if (node === next || (node.parentNode === parent && (hasFocus(node) || isSelected(node)))) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
  if (focused && !focused.isConnected) {
    const heir = parent.children[place] ?? parent.lastElementChild;
    passFocus(heir && heir.nodeName !== 'BUTTON' ? heir : parent, link);
  }
}

const LONGEST_PRESS_MS = 1000;
let released = Promise.resolve();
addEventListener('pointerdown', () => {
  released = new Promise((resolve) => {
    addEventListener('pointerup', () => setTimeout(resolve), { once: true });
    setTimeout(resolve, LONGEST_PRESS_MS);
  });
});

/** Resolves when no click is under way. A button that moves between the press and the release loses the click. */
export const betweenClicks = () => released;
