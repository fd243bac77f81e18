// SPDX-License-Identifier: Apache-2.0

// Asks all members for their status, and one of them about keys. A member that the browser cannot reach, as behind a
// forwarded port, is asked through the member that served the page.

const REQUEST_TIMEOUT_MS = 1500
const ROUND = 500
/** How often members are asked in the first seconds without a leader: an election is over in less than a round. */
const HASTE = 100
/** Commands a second from which members have better things to do. */
const BUSY = 1000
/** So many entries are on their way to everybody when there is something to do. */
const UNDER_WAY = 100
/** How often a member is asked that nobody hears of: a browser complains about each attempt. */
const RETRY = 15000

export class Cluster extends EventTarget {
  /** By id: `{id, http, client, peer, base, report, isReached, isRelayed, isAway, isUnknown, lag}`. */
  members = new Map()
  /** What happened in the last two minutes, oldest first. */
  history = []
  needsPassword = false
  /** The last response of `GET /v1/groups`; null unless the cluster is sharded. */
  map = null
  #home = location.origin
  /** The member that last answered at the page's address. */
  #homeId = null
  /** True unless the page's address is one that a member advertises. The others then refuse its requests. */
  #isForwarded = true
  /** True if different members have answered at the page's address. */
  #isBalanced = false
  #credentials = sessionStorage.getItem('credentials')
  #last = new Map()
  #ledAt = 0

  start() {
    let spared = 0
    const round = async () => {
      if (!this.needsPassword && (!document.hidden || !this.history.length)) {
        // Figures are new enough once a second, of a busy cluster every other; that a leader is gone is to be seen sooner.
        const {writes, reads} = this.history.at(-1) ?? {}
        spared = spared < (writes + reads > BUSY ? 3 : 1) && await this.#leadsOn() ? spared + 1 : 0
        // One round that fails is not to be the last.
        if (!spared) await this.#ask().catch(reportError)
      }
      if (this.leader) this.#ledAt = performance.now()
      setTimeout(round, !this.leader && performance.now() - this.#ledAt < 3000 ? HASTE : ROUND)
    }
    round()
  }

  signIn(user, password) {
    this.#credentials = `${user}:${password}`
    sessionStorage.setItem('credentials', this.#credentials)
    for (const member of this.members.values()) member.retryAt = 0
    return this.#ask()
  }

  /** The member that leads in the highest term, as far as any says. */
  get leader() {
    const reports = [...this.members.values()].filter(m => m.isReached).map(m => m.report)
    reports.sort((a, b) => b.term - a.term)
    const leading = reports.find(r => r.role === 'leader')
    // Who does not know of a newer term may still believe that it leads.
    return leading && leading.term === reports[0].term ? leading : null
  }

  /** Who leads according to those that answer: behind a proxy or a forwarded port, the page can't ask it. */
  get leaderId() {
    const reports = [...this.members.values()].filter(m => m.isReached).map(m => m.report)
    const named = this.members.get(reports.sort((a, b) => b.term - a.term)[0]?.leader)
    // One that has answered until just now may have died, and the others have yet to notice.
    return this.leader?.id ?? (named && !(performance.now() - named.reachedAt < REQUEST_TIMEOUT_MS) ? named.id : null)
  }

  /** Sends a request to the member with the ID `member`, or else to any member that answers. */
  async request(path, {member, ...options} = {}) {
    if (member) {
      const {base, isRelayed} = this.members.get(member)
      const isDirect = !isRelayed && !(this.#isForwarded && (this.#isBalanced || member !== this.#homeId))
      return this.#fetch(isDirect ? base + path : `${this.#home}${path}${path.endsWith('?') ? '' : '&'}member=${member}`, options)
    }
    const bases = this.#direct.map(m => m.base)
    bases.sort((a, b) => (b === this.#home) - (a === this.#home))
    let failure
    for (const base of bases.length ? bases : [this.#home]) {
      try {
        return await this.#fetch(base + path, options)
      } catch (error) {
        failure = error
        if (options.signal?.aborted) break
        // A write that may have arrived must not be sent again, unless it has a name by which it is known.
        if (options.method && !options.headers?.['Idempotency-Key']) break
      }
    }
    throw failure
  }

  #fetch(url, options = {}) {
    const headers = {...options.headers}
    if (this.#credentials) {
      const bytes = new TextEncoder().encode(this.#credentials)
      headers.Authorization = 'Basic ' + btoa(String.fromCharCode(...bytes))
    }
    return fetch(url, {
      cache: 'no-store', credentials: 'omit', signal: AbortSignal.timeout(10000), ...options, headers,
    })
  }

  /** The members that have answered the browser itself. */
  get #direct() { return [...this.members.values()].filter(m => m.isReached && !m.isRelayed) }

  async #ask() {
    const now = performance.now()
    const asked = [...this.members.values()]
      .filter(m => this.#isWorthAsking(m, now) && !(this.#isForwarded && !this.#isBalanced && m.id === this.#homeId))
    if (this.#isForwarded) asked.push({})
    const answers = await Promise.all(asked.map(member => this.#status(member)))
    for (const member of this.members.values()) member.isReached = false
    this.needsPassword = answers.some(({report}) => report === 401)
    answers.forEach(({report, base}, index) => {
      // A newcomer answers before it knows the members, itself included.
      if (report?.members?.some(m => m.id === report.id)) this.#learn(report, base)
      // One that was there a moment ago may have been slow, or be starting again.
      else if (asked[index].id) asked[index].retryAt = now + Math.min(RETRY, now - (asked[index].reachedAt ?? -RETRY))
    })
    this.#judge()
    this.#remember()
    await this.#readMap()
    this.dispatchEvent(new Event('change'))
  }

  /** True if the cluster is sharded, and its groups are not known yet. */
  get lacksMap() {
    return !this.map && [...this.members.values()].some(m => m.isReached && m.report.replicas)
  }

  /** Asks the member that has applied the most of the directory's log. */
  async #readMap() {
    const sharded = this.#direct.filter(m => m.report.replicas)
    const [member] = sharded.sort((a, b) => b.report.appliedIndex - a.report.appliedIndex)
    const map = member && await this.#report(member.base, this.map ? ROUND : REQUEST_TIMEOUT_MS, '/v1/groups')
    if (map?.sharded) this.map = map
  }

  /** Whether all answered the last time, and their leader still leads and hears them. */
  async #leadsOn() {
    const {leader} = this
    if (!leader || ![...this.members.values()].every(m => m.isReached)) return false
    const {report} = await this.#status(this.members.get(leader.id), ROUND)
    return report?.role === 'leader' && report.term === leader.term && !report.members.some(m => m.silentMs >= ROUND)
  }

  /** Returns `{report, base}`, without `base` if another member has relayed the report. A member without an ID is the page's own. */
  async #status({id, base, isRelayed, reachedAt}, timeoutMs = REQUEST_TIMEOUT_MS) {
    if (!id) return {report: await this.#report(this.#home, timeoutMs), base: this.#home}
    if (base && !isRelayed && !this.#isForwarded) {
      const report = await this.#report(base, timeoutMs)
      // Through a tunnel, the loopback address of every member leads to the same one.
      if (report?.id === id || reachedAt) return {report, base}
    }
    const via = this.#direct.find(m => m.base === this.#home) ?? this.#direct[0]
    return {report: await this.#report(via?.base ?? this.#home, timeoutMs, `/v1/cluster/members/${id}/status`)}
  }

  #isWorthAsking(member, now) { return member.isReached || now >= (member.retryAt ?? 0) }

  async #report(base, timeoutMs = REQUEST_TIMEOUT_MS, path = '/v1/cluster') {
    try {
      const response = await this.#fetch(base + path, {signal: AbortSignal.timeout(timeoutMs)})
      return response.ok ? await response.json() : response.status
    } catch {
      return null
    }
  }

  #learn(report, base) {
    for (const {id, http, client, peer, voter} of report.members) {
      const member = this.members.get(id) ?? {id}
      member.http = http ?? member.http
      member.client = client ?? member.client
      member.peer = peer ?? member.peer
      member.voter = voter
      if (!member.base && member.http) member.base = location.protocol + '//' + member.http
      this.members.set(id, member)
    }
    const own = this.members.get(report.id)
    Object.assign(own, {base: base ?? own.base, report, isReached: true, isRelayed: !base, reachedAt: performance.now()})
    if (base === this.#home) {
      this.#isBalanced ||= this.#homeId !== null && this.#homeId !== own.id
      this.#homeId = own.id
      this.#isForwarded = !isSameAddress(own.http ?? '', location.host)
    }
    this.members = new Map([...this.members].sort(([a], [b]) => a - b))
  }

  /** Decides who is away and who is how far behind: by what it says itself, else by what the leader says of it. */
  #judge() {
    const {leader, leaderId} = this
    if (leader) {
      for (const id of this.members.keys()) if (!leader.members.some(m => m.id === id)) this.members.delete(id)
    }
    for (const member of this.members.values()) {
      const seen = leader?.members.find(m => m.id === member.id)
      // A leader knows nothing of a member before that has answered it.
      const isHeard = seen?.matchIndex > 0 && seen.silentMs < REQUEST_TIMEOUT_MS
      // Only a leader can tell of those that the page has never reached.
      member.isUnknown = !leader && !member.report && member.id !== leaderId
      const isAway = !member.isReached && !isHeard && !member.isUnknown && member.id !== leaderId
      // Others hear of it again: so may the page.
      if (member.isAway && !isAway) member.retryAt = 0
      member.isAway = isAway
      member.silentMs = seen?.silentMs
      const lag = seen?.matchIndex > 0 ? seen.lag : (leader?.lastIndex ?? 0) - (member.report?.lastIndex ?? 0)
      member.lag = lag > UNDER_WAY ? lag : 0
      member.role = member.isAway ? 'away'
        : member.isUnknown ? 'unknown'
        : member.id === leaderId ? 'leader'
        : member.isReached && member.report.role !== 'leader' ? member.report.role : 'follower'
    }
  }

  /** Adds what happened since the last round: commands are counted by the members that took them. */
  #remember() {
    const moment = {time: performance.now(), members: {}, writes: 0, reads: 0, slow: null}
    const term = Math.max(...[...this.members.values()].map(m => m.report?.term ?? 0))
    let bounds = []
    let classes = []
    for (const {id, role, lag, isReached, report} of this.members.values()) {
      moment.members[id] = {role, lag, term}
      if (!isReached) { this.#last.delete(id); continue }
      const before = this.#last.get(id)
      this.#last.set(id, {report, time: moment.time})
      if (before?.report.startedAt !== report.startedAt) continue
      const seconds = (moment.time - before.time) / 1000
      const [writes, reads] = ['writes', 'reads'].map(kind =>
        report.activity[kind].map((count, place) => count - before.report.activity[kind][place]))
      const sum = counts => counts.reduce((a, b) => a + b, 0)
      moment.writes += sum(writes) / seconds
      moment.reads += sum(reads) / seconds
      bounds = report.activity.boundsNs
      classes = writes.map((count, place) => count + (classes[place] ?? 0))
    }
    moment.slow = percentile(classes, bounds, 0.99)
    this.history.push(moment)
    while (this.history[0].time < moment.time - 125000) this.history.shift()
  }
}

/** Whether two `HOST:PORT` are equal. All names of the local machine count as one. */
function isSameAddress(...addresses) {
  const [a, b] = addresses.map(text => text.toLowerCase().replace(/^(localhost|127(\.\d+){3}|\[::1\]):/, 'localhost:'))
  return a === b
}

/** The time within which so many were done, in milliseconds; null if there were none. */
function percentile(classes, bounds, share) {
  const count = classes.reduce((a, b) => a + b, 0)
  if (!count) return null
  let left = count * share
  for (let place = 0; place < classes.length; place++) {
    if (left <= classes[place]) {
      const low = bounds[place - 1] ?? 0
      const high = bounds[place] ?? 2 * low
      return (low + (high - low) * left / classes[place]) / 1e6
    }
    left -= classes[place]
  }
  return null
}
