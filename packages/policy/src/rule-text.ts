import type { Capability } from '@lockstep/contract/engine';
import type { Demands, ParameterValues } from './demands.ts';

/** Formats a path rule as indented HCL. */
export function ruleText(
  path: string,
  { capabilities, demands }: { readonly capabilities: readonly Capability[]; readonly demands: Demands | undefined },
): string {
  const lines = [`capabilities = ${listText(capabilities)}`, ...(demands === undefined ? [] : demandLines(demands))];
  return `path ${JSON.stringify(path)} {\n${lines.map((line) => `  ${line}\n`).join('')}}`;
}

function demandLines(demands: Demands): readonly string[] {
  const { allowed, denied, required, minWrappingSeconds: min, maxWrappingSeconds: max, eventTypes } = demands;
  return [
    ...parameterLines('allowed_parameters', allowed),
    ...parameterLines('denied_parameters', denied),
    ...(required.length === 0 ? [] : [`required_parameters = ${listText(required)}`]),
    ...(min === 0 ? [] : [`min_wrapping_ttl = "${min}s"`]),
    ...(max === 0 ? [] : [`max_wrapping_ttl = "${max}s"`]),
    ...(eventTypes.length === 0 ? [] : [`subscribe_event_types = ${listText(eventTypes)}`]),
  ];
}

function parameterLines(name: string, values: ParameterValues): readonly string[] {
  if (values.size === 0) return [];
  return [`${name} = {`, ...[...values].map(([key, list]) => `  ${JSON.stringify(key)} = ${listText(list)}`), '}'];
}

/** Formats an HCL list. JSON values are valid HCL, and JSON escapes any newlines in strings. */
function listText(list: readonly unknown[]): string {
  return `[${list.map((item) => JSON.stringify(item)).join(', ')}]`;
}
