// SPDX-License-Identifier: Apache-2.0

// The largest keys, and each member's slow commands and clients. Nothing is requested until the user asks.

import {call, read, sentence} from './api.js'
import {encode, fromJSON, label, labelJSON} from './bytes.js'
import {button, say, showTable} from './table.js'
import {sizeText, ttlText, TYPES} from './types.js'
import {count, duration, number, size, write} from './words.js'

const $ = id => document.getElementById(id)
const pause = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds))
const text = value => value ? label(encode(value)) : ''

const LARGEST_SHOWN = 20
const KEYS_PER_REQUEST = 200
/** A scan stops after this many requests, until the user continues it. */
const REQUESTS_PER_RUN = 500

export class LargestKeys extends EventTarget {
  #cluster
  /** The current scan: `{scope, after, scanned, largest, warnings}`. */
  #scan = null
  #isStopped = false

  constructor(cluster, keys) {
    super()
    this.#cluster = cluster
    $('scan').addEventListener('click', () => {
      this.#scan = {scope: keys.scope, after: null, scanned: 0, largest: [], warnings: new Set()}
      this.#render()
      this.#run()
    })
    $('scan-on').addEventListener('click', () => this.#run())
    $('scan-stop').addEventListener('click', () => { this.#isStopped = true })
  }

  async #run() {
    const [scan, note] = [this.#scan, $('largest').querySelector('.note')]
    const {db, prefix} = scan.scope
    const progress = () => `${count(scan.scanned, 'key')} of database ${db}` + (prefix ? ` with the prefix ${prefix}` : '')
    let isDone = false
    this.#isStopped = false
    this.#offer(['scan-stop'])
    try {
      for (let requests = 0; !isDone && !this.#isStopped && requests < REQUESTS_PER_RUN; requests++) {
        say(note, `Scanning… ${progress()} so far.`)
        const start = performance.now()
        isDone = await this.#step(scan)
        // The member is left alone for at least half of the time, and longer requests make longer pauses.
        if (!isDone) await pause(performance.now() - start)
      }
      const outcome = isDone ? `Scanned all ${progress()}.` : `Stopped after ${progress()}. Larger keys may remain.`
      say(note, [outcome, ...[...scan.warnings].map(sentence)].join(' '), scan.warnings.size > 0)
    } catch (error) {
      say(note, `The scan failed after ${progress()}. ${error.message}`, true)
    }
    this.#offer(isDone ? ['scan'] : ['scan-on', 'scan'])
  }

  /** Reads one page. Returns true if it was the last. */
  async #step(scan) {
    const page = await read(this.#cluster, '/v1/keys', {...scan.scope, limit: KEYS_PER_REQUEST, after: scan.after})
    const largest = [...scan.largest, ...page.keys.filter(key => key.memoryBytes !== null)]
      .sort((a, b) => b.memoryBytes - a.memoryBytes).slice(0, LARGEST_SHOWN)
    const hasChanged = largest.some((key, index) => key !== scan.largest[index])
    Object.assign(scan, {largest, after: page.next, scanned: scan.scanned + page.keys.length})
    for (const warning of page.warnings) scan.warnings.add(warning)
    if (hasChanged) this.#render()
    return page.next === null
  }

  #offer(ids) {
    const hadFocus = $('largest').querySelector('.heading').contains(document.activeElement)
    for (const id of ['scan', 'scan-on', 'scan-stop']) $(id).hidden = !ids.includes(id)
    if (hadFocus) $(ids[0]).focus({preventScroll: true})
  }

  #render() {
    const {scope: {db}, largest} = this.#scan
    const open = key => this.dispatchEvent(new CustomEvent('open', {detail: {db, key: fromJSON(key)}}))
    showTable($('largest').querySelector('.data'), ['Key', 'Memory', 'Type', 'Size', 'TTL'], largest.map(summary => [
      button(labelJSON(summary.key), () => open(summary.key), 'link'), size(summary.memoryBytes), TYPES[summary.type].name,
      sizeText(summary), ttlText(summary.ttl),
    ]))
  }
}

/** A table of something that each member has for itself. A subclass has `present(response, member)`. */
class MemberPanel {
  #section
  #path
  #subject
  /** Counts requests, so that a late response to an earlier one is ignored. */
  #request = 0

  constructor(cluster, id, path, subject) {
    this.cluster = cluster
    ;[this.#section, this.#path, this.#subject] = [$(id), path, subject]
    this.#section.querySelector('button').addEventListener('click', () => this.load())
    this.#section.querySelector('select').addEventListener('change', () => this.load())
  }

  /** Offers the current members, and at first selects one that the page can reach. */
  showMembers() {
    const select = this.#section.querySelector('select')
    const members = [...this.cluster.members.values()]
    if ([...select.options].map(option => option.value).join() === members.map(m => m.id).join()) return
    const chosen = members.find(m => m.id === Number(select.value)) ?? members.find(m => m.isReached)
    select.replaceChildren(...members.map(m => new Option(`Member ${m.id}`, m.id, false, m === chosen)))
  }

  say(message, isTrouble) { say(this.#section.querySelector('.note'), message, isTrouble) }

  /** `opening` is the start of the status line. */
  async load(opening = '') {
    const request = ++this.#request
    const member = Number(this.#section.querySelector('select').value)
    const {columns = [], rows = [], note, isTrouble} = await read(this.cluster, this.#path, {}, {member}).then(
      response => this.present(response, member),
      error => ({note: `Cannot read the ${this.#subject} of member ${member}. ${error.message}`, isTrouble: true}))
    if (request !== this.#request) return
    showTable(this.#section.querySelector('.data'), columns, rows)
    this.say(opening + note, isTrouble)
    write(this.#section.querySelector('button'), 'Refresh')
  }
}

export class SlowLog extends MemberPanel {
  constructor(cluster) { super(cluster, 'slow', '/v1/slowlog', 'slow log') }

  present({entries}, member) {
    return {
      columns: ['Time', 'Duration', 'Command', 'Client'],
      rows: entries.map(({time, microseconds, command, address, name}) => [
        new Date(time * 1000).toLocaleString('sv'), `${(microseconds / 1000).toFixed(microseconds < 1000 ? 3 : 1)} ms`,
        command.flatMap(word => [labelJSON(word), ' ']), [address ?? '', ' ', text(name)],
      ]),
      note: entries.length ? `The newest ${count(entries.length, 'slow command')} of member ${member}.`
        : `Member ${member} has logged no slow commands.`,
    }
  }
}

export class Clients extends MemberPanel {
  constructor(cluster) { super(cluster, 'clients', '/v1/clients', 'clients') }

  present({clients, truncated}, member) {
    return {
      columns: ['ID', 'Address', 'Name', 'User', 'Library', 'Database', 'Age', 'Idle', 'Last command', ''],
      rows: clients.map(client => [
        String(client.id), client.address, text(client.name), text(client.user), client.library ?? '', number(client.db),
        duration(client.ageSeconds * 1000), duration(client.idleSeconds * 1000), client.command === 'NULL' ? '' : client.command,
        button('Disconnect', () => this.#disconnect(client, member)),
      ]),
      note: truncated ? `The first ${count(clients.length, 'client')} of member ${member}. Use CLIENT LIST to see all.`
        : `Member ${member} has ${count(clients.length, 'client')}, including the connections of this page.`,
    }
  }

  async #disconnect({id, address}, member) {
    if (!confirm(`Disconnect client ${id} at ${address}? It will not learn the outcome of its commands in flight.`)) return
    try {
      await call(this.cluster, `DELETE /v1/clients/${id}`, {}, {member})
      await this.load(`Disconnected client ${id}. `)
    } catch (error) {
      this.say(`Cannot disconnect client ${id}. ${error.message}`, true)
    }
  }
}
