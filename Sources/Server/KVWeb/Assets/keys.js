// SPDX-License-Identifier: Apache-2.0

// Lists the keys of one database.

import {read} from './api.js'
import {describe, fromJSON, label, percentEncode} from './bytes.js'
import {button, say} from './table.js'
import {sizeText, ttlText, TYPES} from './types.js'
import {number, write} from './words.js'

const PAGE = 100
const DATABASES = 16

const $ = id => document.getElementById(id)

export class Keys extends EventTarget {
  #cluster
  #next = null
  /** Counts searches, so that a late response to an earlier one is ignored. */
  #search = 0
  /** The key that the editor shows: `{db, key}`. */
  #selected = {}

  constructor(cluster) {
    super()
    this.#cluster = cluster
    for (let db = 0; db < DATABASES; db++) $('database').add(new Option(db, db))
    let timer
    $('prefix').addEventListener('input', () => {
      clearTimeout(timer)
      timer = setTimeout(() => this.#find(), 150)
    })
    $('database').addEventListener('change', () => {
      $('key-list').replaceChildren()
      this.dispatchEvent(new Event('database'))
      this.#find()
    })
    $('find').addEventListener('submit', event => { event.preventDefault(); this.#find() })
    $('more').addEventListener('click', () => this.list(this.#next))
    $('key-list').addEventListener('keydown', event => this.#move(event))
  }

  get scope() { return {db: Number($('database').value), prefix: $('prefix').value} }

  get #buttons() { return [...$('key-list').querySelectorAll('button')] }

  /** Shows the numbers of keys in a member's report. Members of an earlier release only count all databases together. */
  showCounts({keys, databases, isPartial}) {
    if (!databases) return write($('key-count'), `${number(keys)} in all databases`)
    const count = db => databases.reduce((sum, part) => sum + (part.db === db ? part.keys : 0), 0)
    const {db} = this.scope
    const others = keys - count(db)
    write($('key-count'), `${isPartial ? 'at least ' : ''}${number(count(db))} in database ${db}` + (others ? `, ${number(others)} in others` : ''))
    // Changing an option closes an open menu in some browsers.
    if (document.activeElement === $('database')) return
    for (const option of $('database').options) {
      write(option, option.value + (count(option.index) ? ` (${number(count(option.index))})` : ''))
    }
  }

  /** Shows the keys with the prefix, or more of them. Returns false if the request should be repeated. */
  async list(after = null) {
    const search = ++this.#search
    const {scope} = this
    const found = []
    let next = after
    try {
      // Each page examines a part of the keys, so it may have few matches.
      do {
        const page = await read(this.#cluster, '/v1/keys', {...scope, limit: PAGE, after: next})
        if (search !== this.#search) return true
        found.push(...page.keys.map(summary => this.#item(scope.db, fromJSON(summary.key), summary)))
        next = page.next
      } while (next !== null && found.length < PAGE)
    } catch (error) {
      if (search === this.#search) this.#note(`Cannot list the keys. ${error.message}`, true)
      return error.code === 'NOPERM'
    }
    this.#next = next
    found.sort((a, b) => a.firstChild.dataset.name < b.firstChild.dataset.name ? -1 : 1)
    if (after === null) $('key-list').replaceChildren()
    const shown = new Set(this.#buttons.map(b => b.dataset.key))
    $('key-list').append(...found.filter(item => !shown.has(item.firstChild.dataset.key)))
    $('more').hidden = next === null
    this.#refresh()
    return true
  }

  /** Updates the list after a key was written or deleted. `summary` has its type, size and TTL, if those are known. */
  notice({db, key, exists, summary}) {
    const name = describe(key)
    if (db !== this.scope.db || !name.startsWith(this.scope.prefix)) return
    const [buttons, id] = [this.#buttons, percentEncode(key)]
    const shown = buttons.find(b => b.dataset.key === id)
    if (exists && shown) {
      if (summary) write(shown.lastChild, this.#describe(summary))
    } else if (exists) {
      const next = buttons.find(b => b.dataset.name > name)
      // The key may belong to a page that is not shown yet.
      if (next || this.#next === null) $('key-list').insertBefore(this.#item(db, key, summary), next?.parentElement ?? null)
    } else if (shown !== document.activeElement) {
      shown?.parentElement.remove()
    }
    this.#refresh()
  }

  select(selected) {
    this.#selected = selected
    this.#mark()
  }

  #find() {
    this.list()
    this.dispatchEvent(new Event('search'))
  }

  #item(db, key, summary) {
    const opener = button(label(key), () => this.dispatchEvent(new CustomEvent('open', {detail: {db, key}})))
    opener.append(Object.assign(document.createElement('small'), {textContent: this.#describe(summary)}))
    Object.assign(opener.dataset, {key: percentEncode(key), name: describe(key)})
    const item = document.createElement('li')
    item.append(opener)
    return item
  }

  #describe(summary) {
    if (!summary?.type) return ''
    return [TYPES[summary.type].name, sizeText(summary), summary.ttl !== null && ttlText(summary.ttl)].filter(Boolean).join(' · ')
  }

  #refresh() {
    const {db, prefix} = this.scope
    this.#note($('key-list').children.length ? ''
      : prefix ? 'No key has this prefix.' : `Database ${db} has no keys. Add one here or with any Redis client.`)
    this.#mark()
  }

  #note(text, isTrouble) {
    say($('no-keys'), text, isTrouble)
    $('no-keys').hidden = !text
  }

  #mark() {
    const {db, key} = this.#selected
    const id = db === this.scope.db && key ? percentEncode(key) : null
    for (const element of this.#buttons) element.ariaCurrent = element.dataset.key === id ? 'true' : null
  }

  #move(event) {
    const step = {ArrowDown: 1, ArrowUp: -1}[event.key]
    if (!step) return
    event.preventDefault()
    const buttons = this.#buttons
    buttons[buttons.indexOf(document.activeElement) + step]?.focus()
  }
}
