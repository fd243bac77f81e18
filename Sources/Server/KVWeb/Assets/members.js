// SPDX-License-Identifier: Apache-2.0

// Figures of the members, and what can be done with them: nothing before it was said what follows.

import {showTable} from './table.js'
import {duration, list, number, size, write} from './words.js'

const $ = id => document.getElementById(id)

export class Members {
  #cluster
  /** Those that were there when somebody wanted to add one. */
  #known = null
  /** By member: its counters of the last ten seconds, oldest first. */
  #samples = new Map()

  constructor(cluster) {
    this.#cluster = cluster
    $('add').addEventListener('click', () => this.#add())
    $('members-table').addEventListener('click', event => {
      const {action, member} = event.target.dataset
      if (action) this.#ask(action, this.#cluster.members.get(Number(member)))
    })
    $('confirm').addEventListener('close', () => { this.#known = null })
    $('cancel').addEventListener('click', () => $('confirm').close())
  }

  /** Brings the table up to date. */
  show() {
    const members = [...this.#cluster.members.values()]
    const body = $('members-table').tBodies[0]
    const names = [...document.querySelectorAll('#members-table th')].map(th => th.textContent)
    while (body.rows.length > members.length) body.deleteRow(-1)
    while (body.rows.length < members.length) {
      const row = body.insertRow()
      for (const name of names) row.insertCell().dataset.name = name
    }
    members.forEach((member, place) => {
      const cells = body.rows[place].cells
      this.#describe(member).forEach((text, cell) => write(cells[cell], text))
      this.#offer(cells[cells.length - 1], member)
    })
    this.#greet(members)
    this.#showResidentMemory(members.filter(m => m.isReached && m.report.residentMemory))
  }

  #showResidentMemory(members) {
    $('resident').hidden = !members.length
    const columns = ['Member', 'Memory limit', 'Keys', 'Resident values', 'Cold values', 'Value files', 'Hit rate', 'Mean load latency']
    showTable($('resident-table'), columns, members.map(({id, report: {residentMemory: now}}) => {
      // The counters start again when a member restarts or replaces its state.
      const samples = (this.#samples.get(id) ?? [])
        .filter(s => s.time > Date.now() - 10000 && s.hits <= now.hits && s.misses <= now.misses && s.loads <= now.loads)
      samples.push({...now, time: Date.now()})
      this.#samples.set(id, samples)
      const [hits, misses, loads, loadNs] = ['hits', 'misses', 'loads', 'loadNs'].map(name => now[name] - samples[0][name])
      return [
        `Member ${id}`, size(now.limit), `${size(now.keyBytes)} of ${size(now.keyLimit)}`,
        size(now.valueBytes), size(now.coldBytes), size(now.fileBytes),
        hits + misses ? `${(100 * hits / (hits + misses)).toFixed(1)} %` : '–',
        loads ? `${(loadNs / loads / 1e6).toFixed(2)} ms` : '–',
      ]
    }))
  }

  #describe({id, role, client, peer, report, isReached}) {
    const known = isReached ? [
      number(report.lastIndex), report.snapshotIndex ? number(report.snapshotIndex) : 'none yet',
      size(report.logBytes), report.diskFreeBytes === null ? '–' : size(report.diskFreeBytes),
      report.clockAlarm ? 'alarm' : 'OK', size(report.memoryBytes), number(report.clients), duration(Date.now() - report.startedAt),
    ] : Array(8).fill('–')
    return [`Member ${id}${{leader: ' (leader)', away: ' (down)'}[role] ?? ''}`, client ?? '–', peer ?? '–', ...known]
  }

  /** Puts the buttons there that make sense; those that are there stay, as somebody may be about to press one. */
  #offer(cell, member) {
    const actions = {}
    if (member.voter === false) actions.promote = 'Promote'
    else if (member.role === 'follower') actions.lead = 'Transfer leadership'
    if (this.#cluster.members.size > 1) actions.remove = 'Remove'
    const wanted = `${member.id} ${Object.keys(actions)}`
    if (cell.dataset.offers === wanted) return
    cell.dataset.offers = wanted
    cell.replaceChildren(...Object.entries(actions).map(([action, text]) => {
      const button = Object.assign(document.createElement('button'), {type: 'button', textContent: text})
      Object.assign(button.dataset, {action, member: member.id})
      button.setAttribute('aria-label', `${text}: member ${member.id}`)
      return button
    }))
  }

  #ask(action, member) {
    const {leaderId} = this.#cluster
    const voters = [...this.#cluster.members.values()].filter(m => m.voter !== false)
    const name = `member ${member.id}`
    if (action === 'lead') {
      this.#confirm(`Transfer leadership to ${name}?`, [
        `Member ${leaderId ?? '?'} steps down when ${name} has caught up.`,
        this.#cluster.map ? 'Only the directory changes its leader. The groups keep theirs.'
          : 'Commands pause, usually for a few milliseconds. None is lost.',
      ], `Transfer to ${name}`, 'POST', `transfer-leadership?to=${member.id}`, `Transferred leadership to ${name}.`)
    } else if (action === 'promote') {
      this.#confirm(`Promote ${name} to voter?`, [
        'It becomes a voter when it has caught up.', this.#bearing(voters.length + 1),
      ], `Promote ${name}`, 'POST', `members/${member.id}/promote`, `Member ${member.id} is being promoted.`)
    } else {
      const left = voters.filter(m => m !== member)
      const away = left.filter(m => m.isAway)
      this.#confirm(`Remove ${name}?`, [
        member.role === 'leader' ? 'It is the leader and transfers leadership first. Commands pause briefly.' : '',
        member.voter === false ? '' : this.#bearing(left.length),
        this.#cluster.map?.groups.some(g => g.replicas.some(r => r.node === member.id))
          ? `It holds replicas. To keep all groups fully replicated, run “kvcli drain ${member.id}” first.` : '',
        away.length ? `${list(away)} ${away.length > 1 ? 'are' : 'is'} down. Restore the cluster first if you can.` : '',
        member.isAway ? 'It is down, and exits if it is started again.' : 'It shuts down, and its clients must reconnect to another member.',
        'Its data directory cannot be used again. To add it back, join with an empty directory.',
      ], `Remove ${name}`, 'DELETE', `members/${member.id}`, `Member ${member.id} is being removed.`, true)
    }
  }

  /** What a number of voters means. */
  #bearing(count) {
    const spare = Math.ceil(count / 2) - 1
    const failures = spare ? `${spare} failure${spare > 1 ? 's' : ''}` : 'no failure'
    return `The cluster will have ${count} voter${count > 1 ? 's' : ''} and tolerate ${failures}.`
  }

  #confirm(question, effects, yes, method, path, success, isGrave = false) {
    this.#open(question, effects.filter(Boolean))
    $('yes').hidden = false
    $('yes').textContent = yes
    $('yes').disabled = false
    $('yes').classList.toggle('grave', isGrave)
    write($('cancel'), 'Cancel')
    $('yes').onclick = async () => {
      $('yes').disabled = true
      const trouble = await this.#carryOut(method, '/v1/cluster/' + path)
      if (trouble === null) {
        $('confirm').close()
        write($('done'), success)
        // Later it may not be so any more.
        setTimeout(() => { if ($('done').textContent === success) write($('done'), '') }, 8000)
      } else {
        write($('confirm-trouble'), trouble)
        $('yes').disabled = false
      }
    }
  }

  /** What went wrong; null if nothing did. */
  async #carryOut(method, path) {
    try {
      const response = await this.#cluster.request(path, {method})
      if (response.ok) return null
      const {message} = await response.json()
      return message[0].toUpperCase() + message.slice(1) + '.'
    } catch {
      return 'No response. The change may or may not have been applied. Check the member list.'
    }
  }

  #open(question, effects) {
    write($('confirm-question'), question)
    $('confirm-effects').replaceChildren(...effects.map(text =>
      Object.assign(document.createElement('li'), {textContent: text})))
    $('confirm-command').hidden = true
    write($('confirm-trouble'), '')
    write($('done'), '')
    $('confirm').showModal()
    $('cancel').focus()
  }

  /** A member is added by being started: that is shown, and then waited for. */
  #add() {
    const members = [...this.#cluster.members.values()]
    this.#known = new Set(members.map(m => m.id))
    this.#open('Add a member', [
      'Run this command on the new machine. Replace HOST with its address.',
    ])
    const peers = members.filter(m => !m.isAway && m.peer).map(m => m.peer)
    write($('confirm-command'), [
      'kvd --data-dir kvd-data', '--peer-address HOST:7379', '--client-address HOST:6379', '--http-address HOST:8080',
      '--cluster-secret-file cluster-secret', '--password-file password', `--join ${peers}`,
    ].join(' \\\n  '))
    $('confirm-command').hidden = false
    write($('confirm-trouble'), 'Omit the two files if the other members do not use them. The new member gets an ID, copies'
      + ' the data and then becomes a voter. Waiting for it to join…')
    $('yes').hidden = true
    write($('cancel'), 'Close')
  }

  #greet(members) {
    if (!this.#known) return
    const newcomer = members.find(m => !this.#known.has(m.id))
    if (!newcomer) return
    write($('confirm-trouble'), `Member ${newcomer.id} has joined and `
      + (newcomer.voter === false ? 'is catching up.' : 'is a voter.'))
  }
}
