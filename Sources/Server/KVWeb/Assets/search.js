// SPDX-License-Identifier: Apache-2.0

// Searches a secondary index. Nothing is requested until the user asks.

import {read, sentence} from './api.js'
import {fromJSON, labelJSON} from './bytes.js'
import {button, say, showTable} from './table.js'
import {count} from './words.js'

const $ = id => document.getElementById(id)

const KEYS_SHOWN = 50

export class IndexSearch extends EventTarget {
  #cluster
  /** Counts requests, so that a late response to an earlier one is ignored. */
  #request = 0

  constructor(cluster) {
    super()
    this.#cluster = cluster
    $('list-indexes').addEventListener('click', () => this.#load('Cannot list the indexes.', '/v1/indexes', {}, this.#showIndexes))
    $('search-form').addEventListener('submit', event => {
      event.preventDefault()
      const parameters = {index: $('index').value, query: $('query').value.trim() || '*', limit: KEYS_SHOWN, 'keys-only': ''}
      this.#load('Cannot search.', '/v1/search', parameters, this.#showKeys)
    })
  }

  /** `show` presents the response, and returns the status line. */
  async #load(failure, path, parameters, show) {
    const [request, note] = [++this.#request, $('indexes').querySelector('.note')]
    $('indexes').querySelector('.data').replaceChildren()
    try {
      const response = await read(this.#cluster, path, parameters)
      if (request === this.#request) say(note, show.call(this, response), response.warnings?.length > 0)
    } catch (error) {
      if (request === this.#request) say(note, `${failure} ${error.message}`, true)
    }
  }

  #showIndexes({indexes, warnings}) {
    const names = indexes.filter(name => typeof name === 'string')
    $('index').replaceChildren(...names.map(name => new Option(name, name)))
    $('search-form').hidden = !names.length
    if (warnings.length) return warnings.map(sentence).join(' ')
    return names.length ? 'Enter a query as for FT.SEARCH, or none for all keys.' : 'There are no indexes. Create one with FT.CREATE.'
  }

  #showKeys({total, keys}) {
    const open = key => this.dispatchEvent(new CustomEvent('open', {detail: {db: 0, key: fromJSON(key)}}))
    showTable($('indexes').querySelector('.data'), ['Key'], keys.map(({key}) => [button(labelJSON(key), () => open(key), 'link')]))
    return `Found ${count(total, 'key')}.` + (total > keys.length ? ` The first ${keys.length} are shown.` : '')
  }
}
