// SPDX-License-Identifier: Apache-2.0

// Draws two minutes of a member, or of what they all do, on one time axis.

const LONGEST = 120000
const SHORTEST = 20000

/** How many milliseconds the axis has: as many as there is something to show of. */
export function span(history) {
  const age = history.length ? history.at(-1).time - history[0].time : 0
  return Math.min(LONGEST, Math.max(SHORTEST, age))
}

function begin(canvas) {
  const {clientWidth: width, clientHeight: height} = canvas
  const scale = devicePixelRatio || 1
  if (canvas.width !== Math.round(width * scale) || canvas.height !== Math.round(height * scale)) {
    canvas.width = Math.round(width * scale)
    canvas.height = Math.round(height * scale)
  }
  const context = canvas.getContext('2d')
  context.setTransform(scale, 0, 0, scale, 0, 0)
  context.clearRect(0, 0, width, height)
  const style = getComputedStyle(canvas)
  const color = name => style.getPropertyValue('--' + name).trim()
  return {context, width, height, color}
}

/** A band while it leads, a line while it follows, a tint while it is away; what it lacks stands above the line. */
export function drawMember(canvas, history, id) {
  const {context, width, height, color} = begin(canvas)
  const end = history.at(-1)?.time ?? 0
  const length = span(history)
  const x = time => width * (1 - (end - time) / length)
  const bands = new Map()
  for (let place = 1; place < history.length; place++) {
    const now = history[place].members[id]
    if (!now || now.role === 'unknown') continue
    // Whole pixels: no seams.
    const from = Math.round(x(history[place - 1].time))
    const extent = Math.round(x(history[place].time)) - from
    if (now.role === 'leader') {
      bands.set(now.term, [bands.get(now.term)?.[0] ?? Math.max(0, from), from + extent])
      context.fillStyle = color('deep')
      context.fillRect(from, 0, extent, height)
    } else if (now.role === 'away') {
      context.fillStyle = color('buoy')
      context.fillRect(from, height - 3, extent, 3)
      context.globalAlpha = .22
      context.fillRect(from, 0, extent, height)
      context.globalAlpha = 1
    } else {
      context.fillStyle = color('water')
      context.fillRect(from, height / 2 - 2, extent, 4)
      if (now.lag > 0) {
        // Ten entries are a little, a million much.
        const gap = Math.min(1, Math.log10(1 + now.lag) / 6) * (height / 2 - 4)
        context.fillStyle = color('buoy')
        context.fillRect(from, height / 2 - 4 - gap, extent, gap)
      }
    }
  }
  context.font = '600 12px system-ui, sans-serif'
  context.textBaseline = 'middle'
  context.fillStyle = color('ground')
  for (const [term, [from, to]] of bands) {
    const label = [`leader in term ${term}`, `term ${term}`, `${term}`]
      .find(text => context.measureText(text).width + 12 <= to - from)
    if (label) context.fillText(label, from + 6, height / 2)
  }
}

/** An area as high as the largest of its values. */
export function drawSeries(canvas, history, value) {
  const {context, width, height, color} = begin(canvas)
  const end = history.at(-1)?.time ?? 0
  const length = span(history)
  const x = time => width * (1 - (end - time) / length)
  const top = Math.max(...history.map(moment => value(moment) ?? 0), 1e-9) * 1.15
  const y = amount => height - 1 - (height - 2) * amount / top
  context.beginPath()
  context.moveTo(x(history[0]?.time ?? 0), height)
  for (const moment of history) context.lineTo(x(moment.time), y(value(moment) ?? 0))
  context.lineTo(width, height)
  context.globalAlpha = .28
  context.fillStyle = color('water')
  context.fill()
  context.globalAlpha = 1
  context.beginPath()
  for (const moment of history) context.lineTo(x(moment.time), y(value(moment) ?? 0))
  context.strokeStyle = color('water')
  context.lineWidth = 2
  context.lineJoin = 'round'
  context.stroke()
}
