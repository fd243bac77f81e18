// SPDX-License-Identifier: Apache-2.0

// The inputs for one element of a key.

import {BytesInput, fromJSON} from './bytes.js'
import {ttlInput} from './types.js'

const $ = id => document.getElementById(id)

export class ElementForm {
  #type
  /** Pairs of an entry of the type's `inputs` and its control. */
  #controls = []

  constructor() {
    $('more-fields').addEventListener('click', () => this.#append(this.#type.inputs)[0].focus())
  }

  /** Shows empty inputs, or those for changing `element`. `value` replaces the element's truncated value. */
  show(type, element, value) {
    this.#type = type
    this.#controls = []
    $('inputs').replaceChildren()
    $('more-fields').hidden = !type.isAppendOnly
    this.#append(type.inputs)
    if (!element) return
    for (const [{name, rows, identifies, choices}, control] of this.#controls) {
      if (choices) control.parentElement.hidden = true
      else if (rows === undefined) control.value = name === 'ttl' ? ttlInput(element.ttl) : element[name]
      else control.value = name === 'value' && value || fromJSON(element[name])
      control.readOnly = Boolean(identifies)
    }
  }

  get type() { return this.#type }

  /** The values by name. An input that repeats has an array. */
  get values() {
    const values = {}
    for (const [{name}, {value}] of this.#controls) values[name] = name in values ? [values[name], value].flat() : value
    return values
  }

  focus() { this.#controls.find(([{identifies, name}]) => !identifies && name !== 'ttl')[1].focus() }

  lock() { for (const [, control] of this.#controls) control.readOnly = true }

  /** Keeps the text of an element that was being edited, for adding it as a new element. */
  unlock() {
    // A locked form holds only the start of a value.
    if ($('save').disabled) return this.show(this.#type)
    for (const [{choices}, control] of this.#controls) {
      control.readOnly = false
      if (choices) control.parentElement.hidden = false
    }
  }

  #append(inputs) {
    return inputs.map(input => {
      const control = input.rows === undefined ? this.#plain(input) : new BytesInput(input.label, input.rows)
      $('inputs').append(control.element ?? control.parentElement)
      if (this.#type.isAppendOnly) control.element.classList.add('half')
      this.#controls.push([input, control])
      return control
    })
  }

  #plain({name, label, choices, attributes}) {
    const control = Object.assign(document.createElement(choices ? 'select' : 'input'), {id: `input-${name}`}, attributes)
    for (const [value, text] of Object.entries(choices ?? {})) control.add(new Option(text, value))
    const wrapper = Object.assign(document.createElement('div'), {className: choices ? '' : 'narrow'})
    wrapper.append(Object.assign(document.createElement('label'), {htmlFor: control.id, textContent: label}), control)
    return control
  }
}
