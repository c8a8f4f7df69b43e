// A znode's data as JSON, text or hexadecimal, and back to bytes.

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const SPACE = /\s/;

/** Formats JSON character by character, because parsing would round long numbers. `indent` '' puts it on one line. */
export function layOut(text, indent) {
  let out = '';
  let depth = 0;
  const line = () => (indent ? `\n${indent.repeat(depth)}` : '');
  for (let i = 0; i < text.length; i += 1) {
    const c = text[i];
    if (c === '"') {
      const from = i;
      for (i += 1; text[i] !== '"'; i += 1) if (text[i] === '\\') i += 1;
      out += text.slice(from, i + 1);
    } else if (c === '{' || c === '[') {
      let next = i + 1;
      while (SPACE.test(text[next])) next += 1;
      if (text[next] === '}' || text[next] === ']') {
        out += c + text[next];
        i = next;
      } else {
        depth += 1;
        out += c + line();
      }
    } else if (c === '}' || c === ']') {
      depth -= 1;
      out += line() + c;
    } else if (c === ',') out += c + line();
    else if (c === ':') out += indent ? ': ' : c;
    else if (!SPACE.test(c)) out += c;
  }
  return out;
}

function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function textOf(data) {
  try {
    const text = strict.decode(data);
    return [...text].some((c) => c < ' ' && c !== '\n' && c !== '\t' && c !== '\r') ? null : text;
  } catch {
    return null;
  }
}

const pair = (byte) => byte.toString(16).padStart(2, '0');

function rows(data, row) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) lines.push(row([...data.subarray(at, at + 16)], at));
  return lines.join('\n');
}

const dump = (data) => rows(data, (row, at) => `${at.toString(16).padStart(6, '0')}  ${
  row.map(pair).join(' ').padEnd(47)}  ${
  row.map((byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '.')).join('')}`);

/** The first bytes of longer data, without a character of UTF-8 that the cut has split. */
export function withoutSplitEnd(data) {
  const whole = [0, 1, 2, 3].map((less) => data.subarray(0, data.length - less));
  return whole.find((part) => textOf(part) !== null) ?? data;
}

/** The data in each format that fits, as text. The best format is the first. */
export function readings(data) {
  const text = textOf(data);
  return {
    ...(text !== null && /^\s*[[{]/.test(text) && isJson(text) ? { JSON: layOut(text, '  ') } : {}),
    ...(text === null ? {} : { Text: text }),
    Hex: dump(data),
  };
}

// Only such JSON can be laid out for the editor, and be put back exactly as it was.
const isCompact = (text) => text !== null && isJson(text) && layOut(text, '') === text;

/** The editor's text; undefined if the data do not fit the format. */
export function draft(data, format) {
  if (format === 'Hex') return rows(data, (row) => row.map(pair).join(' '));
  const all = readings(data);
  return format === 'JSON' && all.JSON && !isCompact(all.Text) ? all.Text : all[format];
}

// A text area turns every line end into LF. The lines before and after the edit get their own ends back.
function withEndsOf(before, text) {
  const ends = before.match(/\r\n?|\n/g) ?? ['\n'];
  const [old, lines] = [before.split(/\r\n?|\n/), text.split('\n')];
  const edited = Math.max(0, lines.findIndex((line, i) => line !== old[i]));
  const added = lines.length - old.length;
  const endOf = (i) => ends[i < edited ? i : Math.max(edited, i - added)] ?? ends.at(-1);
  return lines.map((line, i) => (i < lines.length - 1 ? line + endOf(i) : line)).join('');
}

/** The bytes of the editor's text. What the reader has not touched stays as it was `before`. */
export function bytesOf(text, format, before) {
  if (format === 'Hex') {
    const digits = text.replace(/\s+/g, '');
    if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new Error('This is not hexadecimal. Write two digits for each byte.');
    return Uint8Array.from(digits.match(/../g) ?? [], (two) => parseInt(two, 16));
  }
  if (format === 'JSON') {
    try {
      JSON.parse(text);
    } catch (error) {
      throw new Error(`This is not JSON: ${error.message}. Correct it, or save it as text.`);
    }
    if (isCompact(textOf(before))) return new TextEncoder().encode(layOut(text, ''));
  }
  return new TextEncoder().encode(withEndsOf(textOf(before) ?? '', text));
}

/** Bytes from base64, and back. */
export const fromBase64 = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));
export const toBase64 = (data) => btoa(Array.from(data, (byte) => String.fromCharCode(byte)).join(''));
