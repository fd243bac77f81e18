// SPDX-License-Identifier: Apache-2.0

// Shows what becomes of keys as it happens.

import {fromPath, label} from './bytes.js'

/** As many as somebody can look through. */
const SHOWN = 100
/** More in a second nobody can read, and they would cost the member something. */
const READABLE = 50
/** The longest value that is shown; the others are cut. */
const LONGEST = 200

const $ = id => document.getElementById(id)
const pause = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds))

export class Changes extends EventTarget {
  #cluster
  #scope = {db: 0, prefix: ''}
  /** What ends the stream that is read, if one is. */
  #abort = null
  /** What to go on from at another member. */
  #revision = 'NOW'
  #isTooMuch = false
  #second = {start: 0, count: 0}

  constructor(cluster) {
    super()
    this.#cluster = cluster
    cluster.addEventListener('change', () => {
      const {writes} = cluster.history.at(-1) ?? {writes: 0}
      if (this.#isTooMuch && writes < READABLE / 2) this.follow(this.#scope)
    })
  }

  /** Shows the changes of the keys with a database and a prefix from now on. */
  async follow(scope) {
    this.#abort?.abort()
    const abort = this.#abort = new AbortController()
    if (scope.db !== this.#scope.db || scope.prefix !== this.#scope.prefix) $('change-list').replaceChildren()
    this.#scope = scope
    this.#revision = 'NOW'
    this.#isTooMuch = false
    this.#say()
    while (!abort.signal.aborted) {
      try {
        await this.#read(abort.signal)
      } catch {
        // The member is gone, or whoever was between the two: another one knows what has happened since.
      }
      if (!abort.signal.aborted) await pause(500)
    }
  }

  async #read(signal) {
    const query = new URLSearchParams({...this.#scope, since: this.#revision})
    const response = await this.#cluster.request('/v1/events?' + query, {signal})
    if (!response.ok) return
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
    let text = ''
    while (true) {
      const {value, done} = await reader.read()
      if (done || signal.aborted) return
      const events = (text + value).split('\n\n')
      text = events.pop()
      for (const event of events) this.#take(event)
      if (signal.aborted) return
    }
  }

  /** Understands an event: lines with a name and a value each. */
  #take(event) {
    const fields = Object.fromEntries(event.split('\n').map(line => line.split(/: (.*)/s, 2)))
    if (!fields.event) return
    if (fields.id) this.#revision = fields.id
    // Somebody was away for too long, and is shown all keys: that is no change.
    if (!['set', 'deleted', 'expired'].includes(fields.event)) return
    const now = Date.now()
    if (now - this.#second.start > 1000) this.#second = {start: now, count: 0}
    if (++this.#second.count > READABLE) return this.#stop()
    const {path, value} = JSON.parse(fields.data)
    const detail = {db: this.#scope.db, key: fromPath(path), exists: fields.event === 'set'}
    this.#show(fields.event, detail, value)
    this.dispatchEvent(new CustomEvent('change', {detail}))
  }

  #stop() {
    this.#abort.abort()
    this.#isTooMuch = true
    this.#say()
  }

  #show(name, detail, value) {
    const item = document.createElement('li')
    item.className = name
    const time = document.createElement('time')
    time.textContent = new Date().toLocaleTimeString('en-GB')
    const button = Object.assign(document.createElement('button'), {type: 'button'})
    button.append(label(detail.key))
    button.addEventListener('click', () => this.dispatchEvent(new CustomEvent('open', {detail})))
    const text = document.createElement('span')
    text.textContent = name !== 'set' ? name
      : value === null ? 'set (value not shown)' : value.slice(0, LONGEST) || 'set to an empty string'
    text.classList.toggle('value', name === 'set' && Boolean(value))
    item.append(time, button, text)
    $('change-list').prepend(item)
    while ($('change-list').children.length > SHOWN) $('change-list').lastChild.remove()
    this.#say()
  }

  #say() {
    const keys = this.#scope.prefix ? `keys with the prefix ${this.#scope.prefix}` : 'keys'
    const note = this.#isTooMuch
      ? `Paused at more than ${READABLE} changes per second. The list resumes when the rate drops.`
        + ' Enter a prefix above to follow fewer keys.'
      : $('change-list').children.length ? '' : `Changes to ${keys} appear here.`
    if ($('no-changes').textContent !== note) $('no-changes').textContent = note
    $('no-changes').hidden = !note
  }
}
