// SPDX-License-Identifier: Apache-2.0

// Figures and members as people say them.

const format = new Intl.NumberFormat('en')

export const number = value => format.format(Math.round(value))

export const count = (value, noun, plural = noun + 's') => `${number(value)} ${value === 1 ? noun : plural}`

export const rate = value => value > 0 && value < 10 ? value.toFixed(1) : number(value)

export function duration(milliseconds) {
  const seconds = Math.round(milliseconds / 1000)
  if (seconds < 100) return `${seconds} s`
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`
}

export function size(bytes) {
  const units = ['bytes', 'KB', 'MB', 'GB', 'TB']
  let place = 0
  while (bytes >= 1000 && place < units.length - 1) { bytes /= 1000; place++ }
  return `${place && bytes < 10 ? bytes.toFixed(1) : Math.round(bytes)} ${units[place]}`
}

/** `Member 1`, `Members 1 and 2`, `Members 1, 2 and 3`. */
export function list(members, noun = 'Member') {
  const ids = members.map(m => m.id)
  const names = ids.length > 1 ? `${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}` : `${ids[0]}`
  return `${noun}${ids.length > 1 ? 's' : ''} ${names}`
}

/** Changes a text only if it is another: a screen reader would read it again. */
export function write(element, text) { if (element.textContent !== text) element.textContent = text }
