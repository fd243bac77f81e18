// SPDX-License-Identifier: Apache-2.0

// Shows the groups of a sharded cluster on one axis of slots, and the moves between them.

import {count, duration, number, size, write} from './words.js'

const SLOTS = 16384
const STEPS = 6
/** The groups end an abandoned transaction well within this time, unless one of them has no majority. */
const STUCK_MS = 5000

const $ = id => document.getElementById(id)
const sum = numbers => numbers.reduce((a, b) => a + b, 0)
const width = ([first, last]) => last - first + 1
const make = (tag, properties) => Object.assign(document.createElement(tag), properties)

/** The groups of the map, each with its newest replica's report, and the number of failures that it tolerates (`spare`). */
export function assess(cluster) {
  const isUp = id => cluster.members.get(id)?.isAway === false
  const replicas = [...cluster.members.values()].flatMap(m => m.isReached && m.report.replicas || [])
  replicas.sort((a, b) => b.term - a.term || b.appliedIndex - a.appliedIndex)
  return cluster.map.groups.map(group => {
    const replica = replicas.find(r => r.group === group.id)
    const nodes = group.replicas.filter(r => r.state !== 'planned')
    const spare = nodes.filter(r => r.state !== 'lost' && isUp(r.node)).length - Math.floor(nodes.length / 2) - 1
    const {leader} = replica ?? group
    const total = name => sum(replicas.filter(r => r.group === group.id).map(r => r.transactions?.[name] ?? 0))
    const transactions = {...replica?.transactions, waiting: total('waiting'), waits: total('waits'), timeouts: total('timeouts')}
    const {databases = []} = group
    const slotCount = sum(group.slots.map(width))
    const hasData = slotCount + databases.length > 0
    return {...group, replica, spare, transactions, slotCount, databases, hasData, leader: spare >= 0 && isUp(leader) ? leader : null}
  })
}

/** The numbers of keys in all groups, in the form of a member's report. Members of an earlier release have only database 0. */
export function keyCounts(groups) {
  const databases = groups.flatMap(({replica}) => replica ? replica.databases ?? [{db: 0, keys: replica.keys}] : [])
  return {keys: sum(databases.map(database => database.keys)), databases, isPartial: groups.some(g => g.hasData && !g.replica)}
}

/** Such as `databases 1, 4`; empty for none. */
export const nameDatabases = numbers => numbers.length ? `database${numbers.length > 1 ? 's' : ''} ${numbers.join(', ')}` : ''

function describeDatabases({id, databases}, {databaseMoves = []}) {
  const moves = databaseMoves.filter(m => m.started && [m.source, m.target].includes(id))
    .map(m => `Database ${m.db} is moving ${m.source === id ? `to group ${m.target}` : `here from group ${m.source}`}.`)
  return [...databases.length ? [`Holds ${nameDatabases(databases)}.`] : [], ...moves].join(' ')
}

function showStrip(strip, group, {moves, plannedMoves}) {
  const spans = [
    ...group.slots.map(slots => ['owned', slots, '']),
    ...plannedMoves.filter(m => m.target === group.id).map(m => ['planned', m.slots, `, from group ${m.source}`]),
    ...moves.filter(m => m.source === group.id).map(m => ['leaving', m.slots, `, to group ${m.target}`]),
    ...moves.filter(m => m.target === group.id).map(m => ['arriving', m.slots, `, from group ${m.source}`]),
  ]
  if (strip.dataset.spans === `${spans}`) return
  strip.dataset.spans = spans
  strip.ariaLabel = `Slots: ${group.slots.map(slots => slots.join(' to ')).join(', ') || 'none'}`
  strip.replaceChildren(...spans.map(([className, slots, note]) => {
    const span = make('span', {className, title: `Slots ${slots.join('–')}${note}`})
    Object.assign(span.style, {left: `${100 * slots[0] / SLOTS}%`, width: `${100 * width(slots) / SLOTS}%`})
    return span
  }))
}

function showTransactions(line, {open, oldestMs, lockedKeys, waiting, waits, timeouts}) {
  // Once shown, the line stays, so that short transactions do not make the rows jump.
  if (open || waits || timeouts) line.hidden = false
  const age = oldestMs < 1000 ? `${oldestMs} ms` : duration(oldestMs)
  const held = open ? `${count(open, 'open transaction')}, oldest ${age}, ${count(lockedKeys, 'locked key')}` : 'No open transactions'
  write(line, open === undefined ? 'Open transactions are unknown.'
    : `${held}. Lock waits: ${number(waiting)} now, ${number(waits)} in total, ${count(timeouts, 'timeout')}.`)
  line.classList.toggle('trouble', oldestMs >= STUCK_MS)
}

function showRow(row, group, map) {
  const {id, leader, replica, slotCount, hasData} = group
  const nodes = group.replicas.map(r => r.node + ({planned: ' (adding)', leaving: ' (leaving)', lost: ' (lost)'}[r.state] ?? ''))
  const texts = [
    id ? `Group ${id}` : 'Directory', `member${nodes.length > 1 ? 's' : ''} ${nodes.join(', ')}`,
    !leader && hasData ? (group.spare < 0 ? 'No majority' : 'No leader')
      : group.retiring ? 'Being removed' : leader ? `Led by member ${leader}` : 'Starting',
    count(slotCount, 'slot') + (replica ? `, ${count(replica.keys, 'key')}, ${size(replica.datasetBytes)}` : ''),
  ]
  row.querySelectorAll('h2 > *, p > *').forEach((element, index) => write(element, texts[index]))
  row.classList.toggle('trouble', !leader && hasData)
  showStrip(row.children[1], group, map)
  const databases = row.querySelector('.databases')
  write(databases, describeDatabases(group, map))
  databases.hidden = !databases.textContent
  showTransactions(row.lastChild, group.transactions)
}

function progress({settled, paused, slotsPlanned, slotsRemaining, replicas, nodes, databaseMoves = []}) {
  const total = Math.max(slotsPlanned, slotsRemaining)
  const drained = nodes.filter(node => node.draining).map(node => ` Member ${node.id} takes no replicas, because of a drain.`)
  return (slotsRemaining ? `${paused ? 'Moves are paused' : 'Moving slots'}: ${number(total - slotsRemaining)} of ${number(total)} moved.`
    : databaseMoves.length ? `${paused ? 'Moves are paused for' : 'Moving'} ${nameDatabases(databaseMoves.map(m => m.db))}.`
    : settled ? `Every group has ${count(replicas, 'replica')}, and no slot is moving.` : 'Changing groups and replicas.') + drained.join('')
}

/** `map` is the response of `GET /v1/groups`, and `groups` the result of `assess`. */
export function showGroups(map, groups) {
  const rows = $('group-rows')
  while (rows.children.length > groups.length) rows.lastChild.remove()
  while (rows.children.length < groups.length) {
    rows.append(make('div', {className: 'row',
      innerHTML: '<h2><span></span><small></small></h2><div class="slots" role="img"></div><p><span></span><small></small></p>'
        + '<small class="databases"></small><small class="transactions" hidden></small>'}))
  }
  groups.forEach((group, index) => showRow(rows.children[index], group, map))
  write($('progress'), progress(map))
  const steps = map.steps.slice(0, STEPS).map(step => step[0].toUpperCase() + step.slice(1))
  if (map.steps.length > STEPS) steps.push(count(map.steps.length - STEPS, 'more step'))
  $('plan').hidden = !steps.length
  if ($('steps').textContent !== steps.join('')) $('steps').replaceChildren(...steps.map(textContent => make('li', {textContent})))
}
