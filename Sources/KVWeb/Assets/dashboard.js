// SPDX-License-Identifier: Apache-2.0

// Says how the cluster is: in a sentence, as two minutes of history, and in figures.

import {Changes} from './changes.js'
import {Cluster} from './cluster.js'
import {Keys} from './keys.js'
import {Members} from './members.js'
import {drawMember, drawSeries, span} from './score.js'
import {duration, list, number, rate, write} from './words.js'

const $ = id => document.getElementById(id)
const cluster = new Cluster()
const keys = new Keys(cluster)
const members = new Members(cluster)
const changes = new Changes(cluster)

/** What may be wrong with a member that answers, at the thresholds of deploy/alerts.yml. */
const AILMENTS = [
  [r => !r.leader && cluster.members.get(r.id).silentMs >= 1000,
    who => `No leader reaches ${who}`, 'Look at the network between the members.'],
  [r => r.diskFreeBytes !== null && r.diskFreeBytes < 2 * r.datasetBytes + 1e9,
    who => `Disk space is short on ${who}`, 'Without room, writes that add data are refused: free some, or delete keys.'],
  [r => r.datasetLimit && r.datasetBytes > .9 * r.datasetLimit,
    () => 'The store is nearly full', 'At the limit, writes that add data are refused: delete keys, or raise --max-memory.'],
  [r => r.clockAlarm,
    who => `The clock is wrong on ${who}`, 'Keys may live shorter or longer than was asked: set it by NTP.'],
]

/** What somebody has to know first, and what that means. */
function judge() {
  const members = [...cluster.members.values()]
  if (cluster.needsPassword) return ['Sign in to see this cluster', '', false]
  const away = members.filter(m => m.isAway)
  const reached = members.filter(m => m.isReached)
  if (!reached.length) return ['No member answers this page', 'It goes on asking all of those it knows.', true]
  const voters = members.filter(m => m.voter !== false)
  const there = voters.filter(m => !m.isAway).length
  const majority = Math.floor(voters.length / 2) + 1
  const spare = there - majority
  if (spare < 0) {
    return [`No majority: ${voters.length - there} of ${voters.length} members are away`,
      `${majority} have to be there: start ${list(away).toLowerCase()} again. Until then commands are refused, and`
        + ' nothing is lost. If they are gone for good, “kvd recover” begins anew with what one member has.', true]
  }
  if (!cluster.leaderId) {
    const unknown = members.filter(m => m.isUnknown)
    return unknown.length
      ? ['No member leads', `${majority} have to run and reach each other: look at ${list(unknown).toLowerCase()}.`, true]
      : ['The members are electing a leader', 'Commands wait for it, a moment as a rule.', true]
  }
  const leads = `Member ${cluster.leaderId} leads`
  const silent = reached.filter(m => m.report.diskSilentMs >= 1000)
  if (silent.length) {
    return [`The disk of ${list(silent).toLowerCase()} does not answer`, `${leads}.`, true]
  }
  if (away.length) {
    return [`${list(away)} ${away.length > 1 ? 'are' : 'is'} away`,
      `${leads}, everything works. ` + (spare
        ? `It would without ${spare} more.` : `No other may be missing: start ${list(away).toLowerCase()} again soon.`), true]
  }
  for (const [has, verdict, advice] of AILMENTS) {
    const ailing = reached.filter(m => has(m.report))
    if (ailing.length) return [verdict(list(ailing).toLowerCase()), `${leads}. ${advice}`, true]
  }
  if (!cluster.leader) return [leads, 'This page can’t reach it: only there can you see how far the others are.', false]
  const behind = members.filter(m => m.lag > 1000)
  if (behind.length) return [`${leads}, ${list(behind).toLowerCase()} is catching up`, 'Everything works.', false]
  if (members.length === 1) return [`${leads}, alone`, 'What is written survives as long as its disk does.', false]
  return [members.some(m => m.lag > 0) ? leads : `${leads}, all are in step`, spare
    ? `Everything works, and still would without ${spare} of the ${voters.length} members.`
    : 'No voter may be missing: it takes three to bear the loss of one.', false]
}

function describe(member) {
  if (member.isAway) return ['Away', member.silentMs >= 1000 ? `for ${duration(member.silentMs)}` : '']
  const note = !member.isReached ? 'not reached from here' : member.voter === false ? 'has no vote' : ''
  if (member.isUnknown) return ['Unknown', note]
  if (member.role === 'leader') return ['Leads', note || `term ${member.report.term}, entry ${number(member.report.lastIndex)}`]
  if (!cluster.leaderId || member.isReached && !member.report.leader) return ['Looks for a leader', '']
  if (member.lag > 0) return [`${number(member.lag)} behind`, note]
  return [cluster.leader ? 'In step' : 'Follows', note]
}

function row(member) {
  const id = `member-${member.id}`
  if ($(id)) return $(id)
  const row = document.createElement('div')
  row.id = id
  row.className = 'row'
  row.innerHTML = '<h2><span></span><small></small></h2><canvas role="img"></canvas><p><span></span><small></small></p>'
  write(row.querySelector('h2 span'), `Member ${member.id}`)
  $('members').append(row)
  return row
}

function showMembers() {
  for (const element of [...$('members').children]) {
    if (!cluster.members.has(Number(element.id.slice('member-'.length)))) element.remove()
  }
  for (const member of cluster.members.values()) {
    const element = row(member)
    const [state, detail] = describe(member)
    write(element.querySelector('h2 small'), member.client ?? member.peer ?? '')
    write(element.querySelector('p span'), state)
    write(element.querySelector('p small'), detail)
    element.classList.toggle('trouble', member.isAway)
    const canvas = element.querySelector('canvas')
    canvas.setAttribute('aria-label', `Member ${member.id}: ${state} ${detail}`)
  }
}

const SERIES = {writes: m => m.writes, reads: m => m.reads, latency: m => m.slow}

function showTraffic() {
  write($('beginning'), `${duration(span(cluster.history))} ago`)
  const now = cluster.history.at(-1)
  const time = ms => `${ms < 10 ? ms.toFixed(1) : number(ms)} ms`
  const texts = {
    writes: `${rate(now.writes)} a second`,
    reads: `${rate(now.reads)} a second`,
    latency: now.slow === null ? 'none just now' : time(now.slow),
  }
  for (const element of document.querySelectorAll('[data-series]')) {
    const {series} = element.dataset
    write(element.querySelector('p span'), texts[series])
    // The scale of the picture.
    const peak = Math.max(...cluster.history.map(SERIES[series]))
    write(element.querySelector('p small'), peak ? `peak ${(series === 'latency' ? time : rate)(peak)}` : '')
    const canvas = element.querySelector('canvas')
    canvas.setAttribute('aria-label', `${element.querySelector('h2').textContent}: ${texts[series]}`)
  }
}

/** After all texts: a picture asks for its size, which has the page laid out anew if any has changed. */
function draw() {
  for (const {id} of cluster.members.values()) drawMember($(`member-${id}`).querySelector('canvas'), cluster.history, id)
  for (const element of document.querySelectorAll('[data-series]')) {
    drawSeries(element.querySelector('canvas'), cluster.history, SERIES[element.dataset.series])
  }
}

function show() {
  const [verdict, advice, isTrouble] = judge()
  write($('verdict').querySelector('h1'), verdict)
  write($('verdict').querySelector('p'), advice)
  $('verdict').classList.toggle('trouble', isTrouble)
  document.title = `${isTrouble ? '! ' : ''}${verdict} · kvd`
  $('sign-in').hidden = !cluster.needsPassword
  for (const id of ['score', 'keys', 'changes', 'details']) $(id).hidden = !cluster.members.size
  if (!cluster.members.size) return
  const report = cluster.leader ?? [...cluster.members.values()].find(m => m.report)?.report
  write($('origin'), `${report.version} · cluster ${report.clusterId.slice(0, 8)}`)
  write($('key-count'), `${number(report.keys)} in all`)
  showMembers()
  showTraffic()
  members.show()
  draw()
}

$('sign-in').addEventListener('submit', async event => {
  event.preventDefault()
  await cluster.signIn($('user').value, $('password').value)
  write($('sign-in').querySelector('.note'), cluster.needsPassword ? 'The name or the password is wrong.' : '')
})

keys.addEventListener('search', ({detail: prefix}) => {
  write($('changes').querySelector('h2'), `Changes ${prefix ? 'of these keys ' : ''}as they happen`)
  changes.follow(prefix)
})
changes.addEventListener('change', event => keys.notice(event.detail))
changes.addEventListener('open', event => keys.show(event.detail.key, event.detail.path))

cluster.addEventListener('change', show)
const redraw = () => { if (cluster.history.length) show() }
addEventListener('resize', redraw)
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', redraw)
/** As soon as there are members that answer. */
async function begin() {
  if (!cluster.leaderId || cluster.needsPassword) return
  cluster.removeEventListener('change', begin)
  changes.follow('')
  if (!await keys.list()) cluster.addEventListener('change', begin)
}
cluster.addEventListener('change', begin)
cluster.start()
