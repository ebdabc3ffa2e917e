// Tells the user of `lockstep run` where her command's variables come from. No text contains a value.
import type { Assignment, ResolvedVariable } from '@lockstep/agent/run/environment';
import type { Environment } from '@lockstep/agent/run/inheritance';
import { isSameVariable } from '@lockstep/platform/operating-system';
import { formatPrintable } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

const inheritedSource = 'your environment';

/** Formats the table of `run --explain`. */
export function formatVariableSources(variables: readonly ResolvedVariable[], inherited: Environment): string {
  const rows = variables.map((variable) => {
    const [source = '', ...overridden] = listSources(variable, inherited);
    return [variable.name, source, overridden.join(', ')];
  });
  const sorted = rows.toSorted(([a = ''], [b = '']) => (a < b ? -1 : 1));
  return formatFittedTable(['Variable', 'Source', 'Overrides'], sorted);
}

/** Returns a notice if the inherited variables and the secrets differ, with the side that wins. */
export function describeConflicts(variables: readonly ResolvedVariable[], inherited: Environment): string | undefined {
  const conflicts = variables.filter(({ name, value }) => (findValue(inherited, name) ?? value) !== value);
  if (conflicts.length === 0) return undefined;
  const names = conflicts.map(({ name }) => name).join(', ');
  return conflicts.some(({ preservedValue }) => preservedValue !== undefined)
    ? `keeping your own ${names}`
    : `the secrets replace your own ${names}; to keep yours, add --preserve-env`;
}

/** Returns the sources of a variable, starting with the one that wins. */
function listSources(variable: ResolvedVariable, inherited: Environment): readonly string[] {
  const sources: string[] = [];
  for (let layer: ResolvedVariable | undefined = variable; layer !== undefined; layer = layer.overridden)
    sources.push(describeSource(layer));
  if (variable.preservedValue !== undefined) return [inheritedSource, ...sources];
  return findValue(inherited, variable.name) === undefined ? sources : [...sources, inheritedSource];
}

function findValue(environment: Environment, name: string): string | undefined {
  return Object.entries(environment).find(([other]) => isSameVariable(name, other))?.[1];
}

function describeSource({ name, mapping, source }: Assignment): string {
  if (source !== undefined)
    return formatPrintable(source.field === name ? source.path : `${source.path}#${source.field}`);
  if (mapping.kind === 'relay') return `a relay for ${mapping.rolePath}`;
  return mapping.kind === 'template' ? `a template of ${mapping.paths.join(' and ')}` : "the service's definition";
}
