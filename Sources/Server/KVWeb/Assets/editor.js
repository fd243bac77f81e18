// SPDX-License-Identifier: Apache-2.0

// Shows one key and edits it. A write that replaces or removes something carries the revision at which the user saw it.

import {call, read, sentence} from './api.js'
import {BytesInput, describe, fromJSON, isComplete, labelJSON} from './bytes.js'
import {ElementForm} from './form.js'
import {button, say, showTable} from './table.js'
import {counterpart, isNamed, isUnchanged, sizeText, ttlInput, ttlText, TYPES} from './types.js'
import {number, size, write} from './words.js'

const PAGE = 50
/** The most bytes that the form edits. */
const LONGEST = 256 * 1024
/** How often a write is sent while other clients change other parts of the key. */
const ATTEMPTS = 4
const SAVED = 'Saved to disk on a majority of the members.'

const $ = id => document.getElementById(id)

export class Editor extends EventTarget {
  #cluster
  #name = new BytesInput('Key')
  #form = new ElementForm()
  #db = 0
  /** The key that is shown; null while the form is for a new key. */
  #key = null
  /** The last response of `GET /v1/key`, and `readAt`; null for a new key. */
  #view = null
  /** The `after` parameters of the pages up to the current one. */
  #cursors = [null]
  /** The element in the form and the view that it came from, `{view, element}`; null if the form adds an element. */
  #editing = null
  /** The string that was deleted last: `{key, value, ttl}`. */
  #deleted = null
  /** Actions run one after the other, so that no response is applied to another key. */
  #queue = Promise.resolve()
  #pending = 0

  constructor(cluster) {
    super()
    this.#cluster = cluster
    $('key').append(this.#name.element)
    for (const [type, {name}] of Object.entries(TYPES)) $('type').add(new Option(name, type))
    const on = (element, event, action) => element.addEventListener(event, happened => {
      happened.preventDefault()
      this.#act(action)
    })
    $('type').addEventListener('change', () => this.#add())
    on($('element'), 'submit', () => this.#view ? this.#save() : this.#saveNew())
    on($('ttl-form'), 'submit', () => this.#view && this.#setTTL())
    on($('groups').querySelector('form'), 'submit', () => this.#createGroup())
    on($('previous'), 'click', () => this.#turn(this.#cursors.slice(0, -1)))
    on($('next'), 'click', () => this.#turn([...this.#cursors, this.#view.next]))
    on($('stop-editing'), 'click', () => this.#add())
    on($('download'), 'click', () => this.#download())
    on($('reload'), 'click', () => this.#refresh())
    on($('delete'), 'click', () => this.#delete())
    on($('undo'), 'click', () => this.#undo())
    this.#clear()
  }

  /** Shows the form for a new key. */
  create(db, takesFocus = false) {
    this.#enqueue(() => {
      this.#db = db
      this.#name.value = new Uint8Array()
      this.#clear()
      if (takesFocus) this.#name.focus()
    })
  }

  open(db, key) {
    this.#enqueue(async () => {
      this.#db = db
      this.#name.value = key
      this.#clear()
      await this.#show(key)
      $('editor').scrollIntoView({block: 'nearest'})
    })
  }

  get #type() { return TYPES[this.#view?.type ?? $('type').value] }

  /** Runs an action of a button, unless another is running: a double click must not add two elements. */
  #act(action) { if (!this.#pending) this.#enqueue(action) }

  #enqueue(action) {
    $('editor').ariaBusy = ++this.#pending > 0
    this.#queue = this.#queue.then(() => { this.#say(''); return action() })
      .catch(error => this.#say(error.message, true))
      .finally(() => { $('editor').ariaBusy = --this.#pending > 0 })
  }

  #say(text, isTrouble) {
    say($('outcome'), text, isTrouble)
    $('undo').hidden = true
  }

  #call(request, parameters, body) {
    return call(this.#cluster, request, {db: this.#db, key: this.#key, ...parameters}, {body})
  }

  // Reading

  #clear() {
    [this.#key, this.#view, this.#cursors] = [null, null, [null]]
    this.#render()
    this.#add()
  }

  async #show(key) {
    [this.#key, this.#cursors] = [key, [null]]
    await this.#refresh()
  }

  /** Reads the key again, and resets the form. */
  async #refresh() {
    await this.#load()
    if (this.#type.isWhole) await this.#edit(counterpart(this.#view))
    else this.#add()
  }

  /** Reads the current page again, and leaves the form as it is. */
  async #load() {
    const [db, key] = [this.#db, this.#key]
    const page = limit => read(this.#cluster, '/v1/key', {db, key, limit, after: this.#cursors.at(-1)})
    const readAt = Date.now()
    try {
      const view = await page(PAGE).catch(error => error.code !== 'TOOLARGE' ? Promise.reject(error)
        : page(1).catch(async () => ({...await page(0), warnings: ['this page is too large to show; use a Redis client']})))
      this.#view = {...view, readAt}
    } catch (error) {
      if (error.code === 'NOTFOUND') {
        this.#forget()
        throw Object.assign(new Error('This key was deleted or has expired.'), {code: error.code})
      }
      if (!this.#view) this.#key = null
      throw error
    }
    if (this.#view.elements?.length === 0 && this.#cursors.length > 1) {
      this.#cursors.pop()
      return this.#load()
    }
    this.#render()
    this.dispatchEvent(new CustomEvent('change', {detail: {db, key, exists: true, summary: this.#view}}))
  }

  /** Turns the editor into the form for a new key of the same name and type, with the text that the user has typed. */
  #forget() {
    this.dispatchEvent(new CustomEvent('change', {detail: {db: this.#db, key: this.#key, exists: false}}))
    ;[this.#key, this.#view, this.#editing] = [null, null, null]
    this.#render()
    this.#form.unlock()
    this.#label()
  }

  async #turn(cursors) {
    const before = this.#cursors
    this.#cursors = cursors
    await this.#refresh().catch(error => { this.#cursors = before; throw error })
    $('elements').scrollTop = 0
  }

  #render() {
    const view = this.#view
    this.dispatchEvent(new CustomEvent('select', {detail: {db: this.#db, key: this.#key}}))
    this.#name.readOnly = Boolean(view)
    for (const id of ['set-ttl', 'key-actions']) $(id).hidden = !view
    $('type-choice').hidden = Boolean(view)
    if (view) $('type').value = view.type
    $('ttl').value = ttlInput(view?.ttl)
    write($('facts'), !view ? `A new key in database ${this.#db}` : [
      sentence(`${this.#type.name} in database ${this.#db}`).slice(0, -1), sizeText(view),
      view.memoryBytes !== null && `${size(view.memoryBytes)} in memory`, view.ttl === null ? 'no expiry' : `expires in ${ttlText(view.ttl)}`,
    ].filter(Boolean).join(' · '))
    write($('warnings'), view?.warnings.map(sentence).join(' ') ?? '')
    showTable($('elements'), [...this.#type.columns ?? [], ''],
      (view?.elements ?? []).map(element => [...this.#type.cells(element), this.#buttons(element)]))
    $('pages').hidden = !view || view.next === null && this.#cursors.length === 1
    $('previous').disabled = this.#cursors.length === 1
    $('next').disabled = !view?.next
    write($('page'), `Page ${this.#cursors.length}`)
    $('groups').hidden = !view?.groups
    showTable($('groups').querySelector('.data'), ['Group', 'Consumers', 'Pending', 'Lag', 'Last delivered', ''],
      (view?.groups ?? []).map(group => [
        labelJSON(group.name), number(group.consumers), number(group.pending), group.lag === null ? 'unknown' : number(group.lag),
        group.lastDeliveredId, isComplete(group.name) ? button('Remove', () => this.#act(() => this.#removeGroup(group))) : '',
      ]))
  }

  /** A truncated name could be that of another element, so it gets no buttons. */
  #buttons(element) {
    if (this.#type.isOpaque || !isNamed(element)) return []
    const edit = button('Edit', () => this.#act(async () => { await this.#edit(element); this.#form.focus() }))
    return [...this.#type.isAppendOnly ? [] : [edit], button('Remove', () => this.#act(() => this.#remove(element)))]
  }

  // The form

  #add() {
    this.#editing = null
    this.#form.show(this.#type)
    this.#label()
  }

  async #edit(element) {
    const view = this.#view
    const isTruncated = !isComplete(element.value ?? '')
    const isTooLarge = isTruncated && element.value.length > LONGEST
    const value = isTruncated && !isTooLarge ? await this.#value(element) : undefined
    this.#editing = {view, element}
    this.#form.show(this.#type, element, value)
    this.#label()
    if (!isTooLarge) return
    this.#form.lock()
    $('save').disabled = true
    this.#say(`The value is too large to edit here (${size(element.value.length)}). Only its start is shown.`)
  }

  #label() {
    const [isEditing, isWhole] = [Boolean(this.#editing), Boolean(this.#type.isWhole)]
    const noun = this.#type.unit[0]
    write($('element').querySelector('h3'), isWhole ? '' : `${isEditing ? 'Edit' : this.#view ? 'New' : 'First'} ${noun}`)
    write($('save'), isEditing || !this.#view ? 'Save' : `Add ${noun}`)
    $('save').disabled = false
    $('stop-editing').hidden = !isEditing || isWhole
    $('download').hidden = this.#editing?.element.value === undefined
    const index = this.#view?.elements?.indexOf(this.#editing?.element)
    $('elements').querySelectorAll('tbody tr').forEach((row, at) => { row.ariaCurrent = at === index ? 'true' : null })
  }

  /** Reads the whole value of an element. */
  async #value(element) {
    const response = await this.#call(`GET ${this.#type.path}`, this.#type.locate(element))
    return new Uint8Array(await response.arrayBuffer())
  }

  async #download() {
    const href = URL.createObjectURL(new Blob([await this.#value(this.#editing.element)]))
    Object.assign(document.createElement('a'), {href, download: 'value.bin'}).click()
    setTimeout(() => URL.revokeObjectURL(href), 60000)
  }

  // Writing

  /**
   * Sends a write that depends on an element of `view`, or else on its TTL. If only other parts of the key have changed,
   * the write is sent again. Returns false, with the key reloaded, if nothing was written.
   */
  async #replace(view, element, request, parameters, body) {
    let {revision} = view
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        await this.#call(request, {...parameters, 'if-revision': revision}, body)
        return true
      } catch (error) {
        if (error.code !== 'CHANGED') throw error
      }
      const typed = $('ttl').value
      await this.#load()
      if (typed !== ttlInput(view.ttl)) $('ttl').value = typed
      if (!isUnchanged(view, this.#view, element)) break
      revision = this.#view.revision
    }
    return false
  }

  #request(old) { return this.#type.write({...this.#form.values, keyTTL: $('ttl').value}, old) }

  async #saveNew() {
    if (!$('ttl-form').reportValidity()) return
    const key = this.#name.value
    if (!key.length) throw new Error('Enter a name for the key.')
    const [request, parameters, body] = this.#request()
    await this.#call(request, {...parameters, key, ttl: $('ttl').value || null, 'if-revision': 0}, body).catch(error => {
      throw error.code === 'CHANGED' ? new Error('This key already exists. Open it, or choose another name.') : error
    })
    await this.#finish(() => this.#show(key), SAVED)
  }

  async #save() {
    if (!$('ttl-form').reportValidity()) return
    // A failed read, or a change of the key's type, can leave a form that does not belong to the view.
    if (this.#form.type !== this.#type || this.#type.isWhole && !this.#editing) {
      await this.#refresh()
      throw new Error('The form was out of date, so nothing was saved. It now shows the current key.')
    }
    if (!this.#editing) {
      await this.#call(...this.#request())
      return this.#finish(() => this.#refresh(), SAVED)
    }
    const {view, element} = this.#editing
    const type = TYPES[view.type]
    if (await this.#replace(view, element, ...this.#request(element))) return this.#finish(() => this.#refresh(), SAVED)
    const now = this.#view.type === view.type && counterpart(this.#view, element)
    // Another element may have moved to this index of a list.
    if (!now || type === TYPES.list) {
      if (this.#type !== type) await this.#refresh()
      else { this.#editing = null; this.#form.unlock(); this.#label() }
      throw new Error('The key has changed since you opened it, so nothing was saved. Choose the element again.')
    }
    this.#editing = {view: this.#view, element: now}
    this.#label()
    throw new Error('The key has changed since you opened it. Save again to overwrite the change, or reload to see it.')
  }

  /** Shows the result of a write that has succeeded, even if the key cannot be read afterwards. */
  async #finish(reload, message) {
    try {
      await reload()
      this.#say(message)
    } catch (error) {
      if (error.code === 'NOTFOUND') this.#add()
      this.#say(`${message} ${error.code === 'NOTFOUND' ? 'The key no longer exists.' : error.message}`, error.code !== 'NOTFOUND')
    }
  }

  async #remove(element) {
    if (await this.#replace(this.#view, element, `DELETE ${this.#type.path}`, this.#type.locate(element))) {
      return this.#finish(() => this.#refresh(), `Removed the ${this.#type.unit[0]}.`)
    }
    await this.#refresh()
    throw new Error('The key has changed since you opened it, so nothing was removed.')
  }

  async #setTTL() {
    const [view, ttl] = [this.#view, $('ttl').value || null]
    if (!ttl && view.ttl === null) return this.#say('The key has no TTL.')
    const isDone = await this.#replace(view, null, `${ttl ? 'PUT' : 'DELETE'} /v1/key/ttl`, {ttl})
    if (!isDone) {
      if (this.#view.type !== view.type) await this.#refresh()
      throw new Error('The key has changed since you opened it. Set the TTL again to overwrite the change.')
    }
    await this.#finish(async () => {
      await this.#load()
      // The form keeps its text. It moves to the new revision only if nobody has changed the string.
      const old = this.#editing?.element
      if (TYPES[view.type].isWhole && typeof old?.value === 'string' && old.value === this.#view.value) {
        this.#editing = {view: this.#view, element: counterpart(this.#view)}
      }
    }, ttl ? 'Set the TTL.' : 'Removed the TTL.')
  }

  async #createGroup() {
    await this.#call('PUT /v1/key/group', {group: $('group').value, id: $('group-start').value})
    $('group').value = ''
    await this.#finish(() => this.#load(), 'Created the group.')
  }

  async #removeGroup({name}) {
    if (!confirm(`Remove the group ${describe(fromJSON(name))} with its consumers and pending entries? You cannot undo this.`)) return
    await this.#call('DELETE /v1/key/group', {group: fromJSON(name)})
    await this.#finish(() => this.#load(), 'Removed the group.')
  }

  async #delete() {
    // The form of a string may show an older value than the last view has.
    const [key, view] = [this.#key, this.#type.isWhole && this.#editing?.view || this.#view]
    let canUndo = view.type === 'string' && isComplete(view.value)
    if (!canUndo && !confirm(`Delete ${describe(key)} with its ${sizeText(view)}? You cannot undo this.`)) return
    try {
      await this.#call('DELETE /v1/key', {'if-revision': view.revision})
    } catch (error) {
      if (error.code !== 'CHANGED') throw error
      await this.#refresh()
      if (!confirm(`${describe(key)} has changed since you opened it. Delete it anyway? You cannot undo this.`)) return
      await this.#call('DELETE /v1/key')
      canUndo = false
    }
    this.#forget()
    this.#add()
    this.#say(`Deleted ${describe(key)}.`)
    this.#deleted = canUndo && {key, value: fromJSON(view.value), ttl: ttlInput(view.ttl) || null}
    $('undo').hidden = !canUndo
  }

  async #undo() {
    const {key, value, ttl} = this.#deleted
    await this.#call('PUT /v1/key/string', {key, ttl, 'if-revision': 0}, value).catch(error => {
      throw error.code === 'CHANGED' ? new Error('The key exists again, so it was not restored.') : error
    })
    this.#name.value = key
    await this.#finish(() => this.#show(key), `Restored ${describe(key)}.`)
  }
}
