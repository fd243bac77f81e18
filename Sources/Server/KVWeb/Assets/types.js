// SPDX-License-Identifier: Apache-2.0

// How the editor shows, writes and removes the elements of each type of key.
//
// `inputs` are the form's fields. An input with `rows` holds bytes, and one with `identifies` is fixed while an element is
// edited. `write(values, old)` returns `[request, parameters, body]` for a new element, or for replacing the element `old`.
// `locate` returns the parameters that name an element at `path`. No request for a new element can overwrite anything.
// A type that `isWhole` has one value instead of elements.

import {fromJSON, isComplete, labelJSON} from './bytes.js'
import {count, duration, number} from './words.js'

export const ttlText = ttl => ttl === undefined ? 'unknown' : ttl === null ? 'none' : duration(ttl * 1000)

/** A TTL as its input shows it. */
export const ttlInput = ttl => typeof ttl === 'number' ? String(Math.max(1, Math.ceil(ttl))) : ''

/** The parameter for a TTL input. If the user has left the input alone, the expiry time stays exactly as it is. */
const ttlParameter = (text, old) => old && old.ttl !== null && text === ttlInput(old.ttl) ? 'keep' : text || null

export const TYPES = {
  string: {
    name: 'string', unit: ['byte'], path: '/v1/key/string', isWhole: true,
    inputs: [{name: 'value', label: 'Value', rows: 8}],
    locate: () => ({}),
    write: ({value, keyTTL}, old) => ['PUT /v1/key/string', {ttl: ttlParameter(keyTTL, old)}, value],
  },
  hash: {
    name: 'hash', unit: ['field'], path: '/v1/key/hash',
    columns: ['Field', 'Value', 'TTL'],
    cells: ({field, value, ttl}) => [labelJSON(field), labelJSON(value), ttlText(ttl)],
    inputs: [
      {name: 'field', label: 'Field', rows: 0, identifies: true},
      {name: 'ttl', label: 'Field TTL', attributes: {type: 'number', min: 1, placeholder: 'no expiry'}},
      {name: 'value', label: 'Value', rows: 3},
    ],
    locate: ({field}) => ({field: fromJSON(field)}),
    write: ({field, value, ttl}, old) => ['PUT /v1/key/hash', {field, 'field-ttl': ttlParameter(ttl, old), nx: old ? null : 1}, value],
  },
  list: {
    name: 'list', unit: ['element'], path: '/v1/key/list',
    columns: ['Index', 'Value'],
    cells: ({index, value}) => [number(index), labelJSON(value)],
    inputs: [
      {name: 'value', label: 'Value', rows: 2},
      {name: 'end', label: 'Position', choices: {tail: 'At the end', head: 'At the start'}},
    ],
    locate: ({index}) => ({index}),
    write: ({value, end}, old) => old ? ['PUT /v1/key/list', {index: old.index}, value] : ['POST /v1/key/list', {end}, value],
  },
  set: {
    name: 'set', unit: ['member'], path: '/v1/key/set',
    columns: ['Member'],
    cells: ({member}) => [labelJSON(member)],
    inputs: [{name: 'member', label: 'Member', rows: 0}],
    locate: ({member}) => ({member: fromJSON(member)}),
    write: ({member}, old) => ['PUT /v1/key/set', {member, replace: old && fromJSON(old.member)}],
  },
  zset: {
    name: 'sorted set', unit: ['member'], path: '/v1/key/zset',
    columns: ['Member', 'Score'],
    cells: ({member, score}) => [labelJSON(member), score],
    inputs: [
      {name: 'member', label: 'Member', rows: 0, identifies: true},
      {name: 'score', label: 'Score', attributes: {required: true}},
    ],
    locate: ({member}) => ({member: fromJSON(member)}),
    write: ({member, score}, old) => ['PUT /v1/key/zset', {member, score: score.trim(), nx: old ? null : 1}],
  },
  stream: {
    name: 'stream', unit: ['entry', 'entries'], path: '/v1/key/stream',
    // Entries cannot be changed. The inputs repeat for each field of a new entry.
    isAppendOnly: true,
    columns: ['ID', 'Fields'],
    cells: ({id, fields}) => [id, fields.flatMap(({field, value}, index) => [index ? '\n' : '', labelJSON(field), ' = ', labelJSON(value)])],
    inputs: [{name: 'field', label: 'Field', rows: 0}, {name: 'value', label: 'Value', rows: 0}],
    locate: ({id}) => ({id}),
    write({field, value}) {
      const values = [value].flat()
      // An additional field that was left blank is ignored.
      const pairs = [field].flat().map((name, index) => [name, values[index]])
        .filter((pair, index) => index === 0 || pair.some(bytes => bytes.length))
      const parameters = {field: pairs.map(pair => pair[0]), value: pairs.slice(0, -1).map(pair => pair[1])}
      return ['POST /v1/key/stream', parameters, pairs.at(-1)[1]]
    },
  },
  'ReJSON-RL': {
    name: 'JSON document', unit: ['byte'], path: '/v1/key/json', isWhole: true,
    inputs: [{name: 'value', label: 'Value', rows: 8}],
    locate: () => ({}),
    write: ({value}) => ['PUT /v1/key/json', {}, value],
  },
  'MBbloom--': {
    name: 'Bloom filter', unit: ['item'], path: '/v1/key/bloom',
    // A filter cannot list or remove its items, so the rows are its properties.
    isAppendOnly: true, isOpaque: true,
    columns: ['Property', 'Value'],
    cells: element => [element.property, element.number === null ? 'none' : number(element.number)],
    inputs: [{name: 'value', label: 'Item', rows: 0}],
    write: ({value}) => ['POST /v1/key/bloom', {}, value],
  },
}

/** `3 fields`, `1 entry`. */
export const sizeText = ({type, size}) => size === null ? '' : count(size, ...TYPES[type].unit)

const nameOf = element => element.field ?? element.member ?? element.index ?? element.id

/** False if the field or member that identifies an element is truncated. */
export const isNamed = element => element.field || element.member ? isComplete(nameOf(element)) : true

const expiry = (view, {ttl}) => typeof ttl === 'number' ? view.readAt + ttl * 1000 : 0

/** The element of a page that has the same name as `element`. A string or a document is its own only element. */
export const counterpart = (view, element) => TYPES[view.type].isWhole ? {value: view.value, ttl: view.ttl}
  : view.elements?.find(other => JSON.stringify(nameOf(other)) === JSON.stringify(nameOf(element)))

/** Whether an element, or else the key's TTL, is certainly the same in two views of a key. */
export function isUnchanged(before, after, element) {
  if (before.type !== after.type) return false
  const [old, now] = element ? [element, counterpart(after, element)] : [{ttl: before.ttl}, {ttl: after.ttl}]
  return Boolean(now) && isComplete(old.value ?? '') && Math.abs(expiry(before, old) - expiry(after, now)) < 2000
    && JSON.stringify({...old, ttl: 0}) === JSON.stringify({...now, ttl: 0})
}
