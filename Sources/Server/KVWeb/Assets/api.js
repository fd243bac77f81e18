// SPDX-License-Identifier: Apache-2.0

// Calls the HTTP API, and turns its failures into errors whose messages can be shown.

import {encode, percentEncode} from './bytes.js'

/** `randomUUID` is missing on pages without TLS. */
const token = () => percentEncode(crypto.getRandomValues(new Uint8Array(16)))

export const sentence = text => text[0].toUpperCase() + text.slice(1).trimEnd().replace(/\.?$/, '.')

/**
 * Sends a request such as `GET /v1/keys`, and returns its successful response. A parameter is bytes, text, a number or an
 * array of those, and is left out if it is null or undefined. An error has the API's `code`.
 */
export async function call(cluster, request, parameters = {}, options = {}) {
  const [method, path] = request.split(' ')
  const query = Object.entries(parameters).flatMap(([name, values]) => [values ?? []].flat().map(value =>
    `${name}=${percentEncode(value instanceof Uint8Array ? value : encode(String(value)))}`))
  const target = `${path}?${query.join('&')}`
  if (target.length > 8000) throw new Error('The key, field or member is too long for the HTTP API. Use a Redis client.')
  const isWrite = method !== 'GET'
  let response
  try {
    response = await cluster.request(target, {...options, ...isWrite && {method, headers: {'Idempotency-Key': token()}}})
  } catch {
    throw new Error(isWrite
      ? 'No response. The change may or may not have been applied. Check before you try again.' : 'No response. Try again.')
  }
  if (response.ok) return response
  const {error, message, outcome} = await response.json().catch(() => ({message: `the response has status ${response.status}`}))
  // A standby serves only stale reads.
  if (error === 'READONLY' && !isWrite && !parameters.consistency) {
    return call(cluster, request, {...parameters, consistency: 'stale'}, options)
  }
  throw Object.assign(new Error(sentence(message) + (outcome === 'unknown' ? ' Check before you try again.' : '')), {code: error})
}

export const read = async (cluster, path, parameters, options) => (await call(cluster, `GET ${path}`, parameters, options)).json()
