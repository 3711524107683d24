// ConsoleTextIT runs this beside values.js.
import assert from 'node:assert/strict';
import { decoded, keyBytes, keyText } from './values.js';

const utf8 = (text) => new TextEncoder().encode(text);
const value = (text) => decoded(utf8(text));

assert.deepEqual(value('{"a":7587869912345678901,"a":[1e999,1.0,{},"\\u0041,:{"]}'), {
  kind: 'JSON, 56 bytes',
  text: '{\n  "a": 7587869912345678901,\n  "a": [\n    1e999,\n    1.0,\n    {},\n    "\\u0041,:{"\n  ]\n}' });
assert.deepEqual(value('{"a": 1}'), { kind: 'JSON as stored, 8 bytes', text: '{"a": 1}' });
assert.equal(value('['.repeat(2000) + ']'.repeat(2000)).text.length, 4000);
assert.deepEqual(value('C:\\é\n日本'), { kind: 'Text, 12 bytes', text: 'C:\\é\n日本' });
assert.deepEqual(value('a \n\\\t\n'), { kind: 'Text, 6 bytes, with escapes', text: 'a\\x20\n\\\\\\x09\\x0a' });

const inputs = ['a', 'a ', ' a', 'a\n', 'a\r', 'a\t', 'a\u00a0', 'a\u200b', 'a\u202e', 'a\u3164', 'a\ufe0f', '\ufeffa',
  'a\\x0a', 'a\\x20', 'a\\\\', 'a\\', '\u00e9', 'e\u0301', 'K', '\u212a', '\\xff', '\ufffd', '[1]', '[ 1]', '[1 ]', '[1]\n',
].map(utf8).concat([Uint8Array.of(0xff), Uint8Array.of(0xfe), Uint8Array.of(0xff, 92, 32)]);
// What a reader sees of a text.
const seen = (text) => text.normalize().replace(/(?![ \n])[\p{C}\p{Z}\p{DI}]/gu, '').trimEnd();
assert.equal(new Set(inputs.map((input) => seen(keyText(input)).trim())).size, inputs.length);
assert.equal(new Set(inputs.map(decoded).map((one) => one.kind + seen(one.text))).size, inputs.length);
for (const input of inputs) assert.deepEqual(keyBytes(keyText(input)), input);
