// SPDX-License-Identifier: Apache-2.0

// Converts keys and values, which are any bytes, to and from text without loss.

import {size} from './words.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true})
/** Characters that a text field would change, or that are invisible or reorder text. */
const UNSAFE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u200b\u2028-\u202e\u2066-\u2069\ufeff]/
const ESCAPES = {'\\': 92, n: 10, r: 13, t: 9}
const hex = byte => byte.toString(16).padStart(2, '0')

export const encode = text => encoder.encode(text)

/** The bytes of a string in a response. They are only the first bytes if `isComplete` is false. */
export const fromJSON = json => typeof json === 'string' ? encode(json) : Uint8Array.from(atob(json.base64), c => c.charCodeAt(0))

export const isComplete = json => typeof json === 'string' || fromJSON(json).length === json.length

/** The key in the `path` of a change event. */
export const fromPath = path => unescape(path.slice('/v1/kv/'.length).replaceAll('%', '\\x'))

export const percentEncode = bytes => Array.from(bytes, byte => {
  const character = String.fromCharCode(byte)
  return /[\w.~:/-]/.test(character) ? character : '%' + hex(byte)
}).join('')

/** Returns null unless the bytes are text that a field of this kind keeps unchanged. */
function plainText(bytes, isMultiline) {
  try {
    const text = decoder.decode(bytes)
    return UNSAFE.test(text) || !isMultiline && /[\n\t]/.test(text) ? null : text
  } catch {
    return null
  }
}

/** Writes `\xNN` for every byte other than printable ASCII, as redis-cli does. */
const escape = bytes => Array.from(bytes, byte => {
  const name = Object.keys(ESCAPES).find(name => ESCAPES[name] === byte)
  return name ? '\\' + name : byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '\\x' + hex(byte)
}).join('')

function unescape(text) {
  return Uint8Array.from(text.split(/(\\x[\da-fA-F]{2}|\\.?)/s).flatMap((part, index) => {
    if (index % 2 === 0) return [...encode(part)]
    if (part.length === 4) return parseInt(part.slice(2), 16)
    if (!Object.hasOwn(ESCAPES, part.slice(1))) throw new Error(`Invalid escape ${part}. Use \\xNN, \\n, \\r, \\t or \\\\.`)
    return ESCAPES[part.slice(1)]
  }))
}

/** The bytes as one line of text, for messages. */
export const describe = bytes => plainText(bytes, false) ?? escape(bytes)

/** An element that shows at most `longest` bytes of a string with this total length. */
export function label(bytes, length = bytes.length, longest = 300) {
  let end = Math.min(bytes.length, longest)
  // A truncated string may end inside a character.
  if (end < length) for (let step = 0; step < 4 && bytes[end - 1] >= 0x80; step++) if (bytes[--end] >= 0xc0) break
  const text = plainText(bytes.subarray(0, end), true)
  const element = document.createElement('span')
  element.className = 'bytes' + (!length ? ' empty' : text === null ? ' escaped' : '')
  element.textContent = length ? text ?? escape(bytes.subarray(0, end)) : 'empty'
  if (end < length) element.append(Object.assign(document.createElement('small'), {textContent: `… (${size(length)})`}))
  return element
}

export const labelJSON = json => label(fromJSON(json), typeof json === 'string' ? undefined : json.length)

let inputCount = 0

/** A labelled text field for bytes, with a checkbox that switches to escape sequences. */
export class BytesInput {
  element = document.createElement('div')
  #field
  #escapes = Object.assign(document.createElement('input'), {type: 'checkbox'})
  #isMultiline

  /** With `rows`, the field has several lines. */
  constructor(name, rows = 0) {
    this.#isMultiline = rows > 0
    this.#field = Object.assign(document.createElement(rows ? 'textarea' : 'input'), {
      id: `bytes-${++inputCount}`, spellcheck: false, autocapitalize: 'off', autocomplete: 'off', ...rows && {rows},
    })
    const toggle = Object.assign(document.createElement('label'), {title: 'Write any byte as \\xNN'})
    toggle.append(this.#escapes, 'Escapes')
    const caption = Object.assign(document.createElement('div'), {className: 'caption'})
    caption.append(Object.assign(document.createElement('label'), {htmlFor: this.#field.id, textContent: name}), toggle)
    this.element.className = rows > 2 ? 'wide' : 'grow'
    this.element.append(caption, this.#field)
    this.#escapes.addEventListener('change', () => this.#convert())
    this.#field.addEventListener('input', () => this.#field.setCustomValidity(''))
  }

  /** Throws if an escape sequence is invalid. */
  get value() { return this.#escapes.checked ? unescape(this.#field.value) : encode(this.#field.value) }

  set value(bytes) {
    const text = plainText(bytes, this.#isMultiline)
    this.#escapes.checked = text === null
    this.#field.value = text ?? escape(bytes)
  }

  set readOnly(isReadOnly) { this.#field.readOnly = isReadOnly }

  focus() { this.#field.focus() }

  /** Rewrites the same bytes in the other notation. Bytes that are not text stay escaped. */
  #convert() {
    if (this.#escapes.checked) {
      this.#field.value = escape(encode(this.#field.value))
      return
    }
    try {
      this.value = unescape(this.#field.value)
    } catch (error) {
      this.#escapes.checked = true
      this.#field.setCustomValidity(error.message)
      this.#field.reportValidity()
    }
  }
}
