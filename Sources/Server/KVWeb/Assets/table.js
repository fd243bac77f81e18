// SPDX-License-Identifier: Apache-2.0

// Builds tables, buttons and status lines. Strings always become text nodes, never markup.

export function button(content, action, className = '') {
  const element = Object.assign(document.createElement('button'), {type: 'button', className})
  element.append(content)
  element.addEventListener('click', action)
  return element
}

/** Replaces the contents of `container`. A cell is a string, a node or an array of those. A column of buttons has no name. */
export function showTable(container, columns, rows) {
  if (!rows.length) return container.replaceChildren()
  const table = document.createElement('table')
  table.createTHead().insertRow().append(...columns.map(name => {
    const heading = document.createElement('th')
    heading.append(Object.assign(document.createElement('span'), {textContent: name || 'Actions', className: name ? '' : 'unseen'}))
    return heading
  }))
  const body = table.createTBody()
  for (const cells of rows) {
    const row = body.insertRow()
    cells.forEach((content, index) => {
      const wrapper = document.createElement('span')
      wrapper.append(...[content].flat())
      const cell = row.insertCell()
      cell.dataset.name = columns[index]
      cell.append(wrapper)
    })
  }
  container.replaceChildren(table)
}

export function say(note, text, isTrouble = false) {
  note.textContent = text
  note.classList.toggle('trouble', isTrouble)
}
