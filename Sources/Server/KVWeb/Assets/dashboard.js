// SPDX-License-Identifier: Apache-2.0

// Says how the cluster is: in a sentence, as two minutes of history, and in figures.

import {Changes} from './changes.js'
import {Cluster} from './cluster.js'
import {Editor} from './editor.js'
import {assess, keyCounts, nameDatabases, showGroups} from './groups.js'
import {Clients, LargestKeys, SlowLog} from './inspect.js'
import {Keys} from './keys.js'
import {Members} from './members.js'
import {drawMember, drawSeries, span} from './score.js'
import {IndexSearch} from './search.js'
import {count, duration, list, number, rate, write} from './words.js'

const $ = id => document.getElementById(id)
const cluster = new Cluster()
const keys = new Keys(cluster)
const editor = new Editor(cluster)
const largest = new LargestKeys(cluster, keys)
const indexSearch = new IndexSearch(cluster)
const memberPanels = [new SlowLog(cluster), new Clients(cluster)]
const members = new Members(cluster)
const changes = new Changes(cluster)

/** What may be wrong with a member that answers, at the thresholds of deploy/alerts.yml. */
const AILMENTS = [
  [r => r.region?.state === 'superseded',
    () => 'Another region has taken over', 'This cluster takes no writes. Run “kvcli region rejoin”.'],
  [r => r.region?.lagMs > 30000,
    () => 'The standby is behind its primary', 'A promotion would lose the newer writes.'],
  [r => r.region?.state === 'copying',
    () => 'The standby is taking a full copy', 'See “kvcli region status”.'],
  [r => r.archive?.gaps || r.archive?.damagedObjects,
    () => 'The archive has a gap or is damaged', 'Some times cannot be restored. Run “kvcli archive verify”.'],
  [r => r.archive?.lagMs > 60000 + (r.archive?.uploadIntervalMs ?? 0),
    () => 'The archive is behind', 'The newest writes are not backed up.'],
  [r => !r.leader && cluster.members.get(r.id).silentMs >= 1000,
    who => `The leader cannot reach ${who}`, 'Check the network between the members.'],
  [r => r.diskFreeBytes !== null && r.diskFreeBytes < 2 * r.datasetBytes + 1e9,
    who => `Disk space is low on ${who}`, 'When the disk is full, writes that add data are refused. Free some space or delete keys.'],
  [r => r.datasetLimit && r.datasetBytes > .9 * r.datasetLimit,
    () => 'The data is near the memory limit', 'At the limit, writes that add data are refused. Delete keys or raise --max-memory.'],
  [r => r.replicas?.some(g => g.datasetLimit && g.datasetBytes > .9 * g.datasetLimit),
    () => 'A group is near its memory limit', 'At the limit, it refuses writes that add data. Move slots or raise --max-memory.'],
  [r => r.residentMemory && r.residentMemory.keyBytes > .9 * r.residentMemory.keyLimit,
    () => 'The keys are near their memory limit', 'At the limit, writes that add keys are refused. Delete keys or raise --resident-memory.'],
  [r => r.clockAlarm,
    who => `The clock is wrong on ${who}`, 'Keys may expire early or late. Synchronize the clock with NTP.'],
]

/** What somebody has to know first, and what that means. */
function judge(groups) {
  const members = [...cluster.members.values()]
  if (cluster.needsPassword) return ['Sign in to see this cluster', '', false]
  if (cluster.lacksMap) return ['Loading the groups', '', false]
  const away = members.filter(m => m.isAway)
  const reached = members.filter(m => m.isReached)
  if (!reached.length) return ['Cannot reach any member', 'This page keeps trying all known members.', true]
  const voters = members.filter(m => m.voter !== false)
  const there = voters.filter(m => !m.isAway).length
  const majority = Math.floor(voters.length / 2) + 1
  const serving = groups?.filter(g => g.hasData) ?? []
  const spare = Math.min(there - majority, ...serving.map(g => g.spare))
  if (there < majority) {
    return [`No majority: ${voters.length - there} of ${voters.length} voters are down`,
      `The cluster needs ${majority} voters. Restart ${list(away).toLowerCase()}. Until then, `
        + (groups ? 'only groups with a majority of their own serve their keys, and' : 'commands are refused and')
        + ' no data is lost. If the members are lost for good, use “kvd recover”.', true]
  }
  const halted = reached.filter(m => m.report.halts)
  if (halted.length) {
    const {group, position, command, state, detail} = halted[0].report.halts[0]
    return [`${list(halted)} ${halted.length > 1 ? 'are' : 'is'} halted after repeated crashes`,
      `The cause is ${command ?? 'the entry'} at log position ${position}${group ? ` of group ${group}` : ''}. `
        + `${detail[0].toUpperCase()}${detail.slice(1)}.`
        + (state === 'needs_operator' ? ' Run “kvcli skip-command” to decide.' : ''), true]
  }
  const stopped = serving.filter(g => !g.leader)
  if (stopped.length) {
    const databases = nameDatabases(stopped.flatMap(g => g.databases).sort((a, b) => a - b))
    return [`${list(stopped, 'Group')} ${stopped.length > 1 ? 'have' : 'has'} no ${stopped.every(g => g.spare < 0) ? 'majority' : 'leader'}`,
      `Commands fail for ${count(stopped.reduce((slots, g) => slots + g.slotCount, 0), 'slot')}`
        + `${databases && ` and ${databases}`}.`
        + (stopped.length < serving.length ? ' The other groups are available.' : '')
        + (away.length ? ` Restart ${list(away).toLowerCase()}.` : ''), true]
  }
  if (!cluster.leaderId) {
    const unknown = members.filter(m => m.isUnknown)
    return unknown.length
      ? ['No leader', `${majority} voters must be running and connected. Check ${list(unknown).toLowerCase()}.`, true]
      : ['Electing a leader', 'Commands wait until the election ends, usually in under a second.', true]
  }
  const leads = !groups ? `Member ${cluster.leaderId} is the leader`
    : `${count(serving.length, 'group')} ${serving.length > 1 ? 'serve' : 'serves'} all slots`
  const tolerance = `The cluster can tolerate ${spare} ${away.length ? 'more ' : ''}member failure${spare > 1 ? 's' : ''}.`
  const silent = reached.filter(m => m.report.diskSilentMs >= 1000)
  if (silent.length) {
    return [`The disk of ${list(silent).toLowerCase()} is not responding`, `${leads}. Check the disk.`, true]
  }
  if (away.length) {
    return [`${list(away)} ${away.length > 1 ? 'are' : 'is'} down`,
      `${leads}, and the cluster is available. ` + (spare
        ? tolerance : `One more failure ${groups ? 'could stop a group' : 'would stop it'}. Restart ${list(away).toLowerCase()}.`), true]
  }
  for (const [has, verdict, advice] of AILMENTS) {
    const ailing = reached.filter(m => has(m.report))
    if (ailing.length) return [verdict(list(ailing).toLowerCase()), `${leads}. ${advice}`, true]
  }
  if (!cluster.leader) return [leads, `This page cannot reach the leader${groups ? ' of the directory' : ''}, so replication lag is not shown.`, false]
  const behind = members.filter(m => m.lag > 1000)
  if (behind.length) return [`${list(behind)} ${behind.length > 1 ? 'are' : 'is'} catching up`, `${leads}.`, false]
  if (members.length === 1) return [leads, 'It is the only member, so the data is not replicated.', false]
  return [leads, (groups ? `Member ${cluster.leaderId} leads the directory. ` : members.some(m => m.lag > 0) ? '' : 'All members are up to date. ')
    + (spare ? tolerance : 'The cluster cannot tolerate a failure. That takes three voters.'), false]
}

/** Sentences about the standby's lag and the archive's age, if the cluster has those. */
function describeShipping() {
  const reports = [...cluster.members.values()].filter(m => m.isReached).map(m => m.report)
  const region = (reports.find(r => r.role === 'leader') ?? reports[0])?.region
  const archives = reports.flatMap(r => r.archive ?? [])
  const time = ms => ms < 1000 ? 'less than a second' : duration(ms)
  const most = name => time(Math.max(...archives.map(archive => archive[name])))
  const problem = region?.problem ?? archives.find(archive => archive.problem)?.problem
  const state = region && region.state !== 'primary'
    ? ` This cluster is read-only${region.lagMs === null ? '' : `, and ${time(region.lagMs)} behind its primary`}.`
    : archives.length ? ` The archive is ${most('lagMs')} behind, and its snapshot is ${most('snapshotAgeMs')} old.` : ''
  return state + (problem ? ` Problem: ${problem}.` : '')
}

function describe(member, groups) {
  if (member.isAway) return ['Down', member.silentMs >= 1000 ? `for ${duration(member.silentMs)}` : '']
  const note = !member.isReached ? 'unreachable from here' : member.voter === false ? 'learner' : ''
  if (member.isUnknown) return ['Unknown', note]
  if (member.isReached && member.report.halts) return ['Halted', `at log position ${member.report.halts[0].position}`]
  if (groups && cluster.leaderId && !member.lag) {
    const own = groups.filter(g => g.replicas.some(r => r.node === member.id))
    const share = own.length ? `leads ${own.filter(g => g.leader === member.id).length} of its ${count(own.length, 'group')}` : 'no groups'
    return [member.role === 'leader' ? 'Directory leader' : 'Up', member.isReached ? share : note]
  }
  if (member.role === 'leader') return ['Leader', note || `term ${member.report.term}, index ${number(member.report.lastIndex)}`]
  if (!cluster.leaderId || member.isReached && !member.report.leader) return ['No leader known', '']
  if (member.lag > 0) return [`${number(member.lag)} behind`, note]
  return [cluster.leader ? 'Up to date' : 'Follower', note]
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

function showMembers(groups) {
  for (const element of [...$('members').children]) {
    if (!cluster.members.has(Number(element.id.slice('member-'.length)))) element.remove()
  }
  for (const member of cluster.members.values()) {
    const element = row(member)
    const [state, detail] = describe(member, groups)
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
    writes: `${rate(now.writes)} per second`,
    reads: `${rate(now.reads)} per second`,
    latency: now.slow === null ? 'no writes' : time(now.slow),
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
  const groups = cluster.map && assess(cluster)
  const [verdict, advice, isTrouble] = judge(groups)
  write($('verdict').querySelector('h1'), verdict)
  write($('verdict').querySelector('p'), advice + describeShipping())
  $('verdict').classList.toggle('trouble', isTrouble)
  document.title = `${isTrouble ? '! ' : ''}${verdict} · kvd`
  $('sign-in').hidden = !cluster.needsPassword
  const isKnown = cluster.members.size && !cluster.lacksMap
  for (const id of ['score', 'keys', 'changes', 'inspect', 'details']) $(id).hidden = !isKnown
  if (!isKnown) return
  const report = cluster.leader ?? [...cluster.members.values()].find(m => m.report)?.report
  write($('origin'), `${report.version} · cluster ${report.clusterId.slice(0, 8)}`)
  $('sharding').hidden = !groups
  if (groups) showGroups(cluster.map, groups)
  keys.showCounts(groups ? keyCounts(groups) : report)
  for (const panel of memberPanels) panel.showMembers()
  showMembers(groups)
  showTraffic()
  members.show()
  draw()
}

$('sign-in').addEventListener('submit', async event => {
  event.preventDefault()
  await cluster.signIn($('user').value, $('password').value)
  write($('sign-in').querySelector('.note'), cluster.needsPassword ? 'Wrong user name or password.' : '')
})

keys.addEventListener('search', () => {
  const {db, prefix} = keys.scope
  write($('changes').querySelector('h2'), `Live changes${prefix ? ' to these keys' : db ? ` in database ${db}` : ''}`)
  changes.follow(keys.scope)
})
keys.addEventListener('database', () => editor.create(keys.scope.db))
$('new-key').addEventListener('click', () => editor.create(keys.scope.db, true))
for (const source of [keys, changes, largest, indexSearch]) source.addEventListener('open', ({detail}) => editor.open(detail.db, detail.key))
for (const source of [changes, editor]) source.addEventListener('change', event => keys.notice(event.detail))
editor.addEventListener('select', event => keys.select(event.detail))

cluster.addEventListener('change', show)
const redraw = () => { if (cluster.history.length) show() }
addEventListener('resize', redraw)
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', redraw)
/** As soon as there are members that answer. */
async function begin() {
  if (!cluster.leaderId || cluster.needsPassword) return
  cluster.removeEventListener('change', begin)
  changes.follow(keys.scope)
  if (!await keys.list()) cluster.addEventListener('change', begin)
}
cluster.addEventListener('change', begin)
cluster.start()
