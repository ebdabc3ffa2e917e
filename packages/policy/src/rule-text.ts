import type { Capability } from '@lockstep/contract/engine';
import type { RuleConstraints, ParameterValues } from './rule-constraints.ts';

/** Formats a path rule as indented HCL. */
export function formatRuleAsHcl(
  path: string,
  {
    capabilities,
    constraints,
  }: { readonly capabilities: readonly (Capability | 'deny')[]; readonly constraints: RuleConstraints | undefined },
): string {
  const lines = [
    `capabilities = ${formatList(capabilities)}`,
    ...(constraints === undefined ? [] : formatConstraints(constraints)),
  ];
  return `path ${JSON.stringify(path)} {\n${lines.map((line) => `  ${line}\n`).join('')}}`;
}

function formatConstraints(constraints: RuleConstraints): readonly string[] {
  const { allowed, denied, required, minWrappingSeconds: min, maxWrappingSeconds: max, eventTypes } = constraints;
  return [
    ...formatParameters('allowed_parameters', allowed),
    ...formatParameters('denied_parameters', denied),
    ...(required.length === 0 ? [] : [`required_parameters = ${formatList(required)}`]),
    ...(min === 0 ? [] : [`min_wrapping_ttl = "${min}s"`]),
    ...(max === 0 ? [] : [`max_wrapping_ttl = "${max}s"`]),
    ...(eventTypes.length === 0 ? [] : [`subscribe_event_types = ${formatList(eventTypes)}`]),
  ];
}

function formatParameters(name: string, values: ParameterValues): readonly string[] {
  if (values.size === 0) return [];
  return [`${name} = {`, ...[...values].map(([key, list]) => `  ${JSON.stringify(key)} = ${formatList(list)}`), '}'];
}

/** Formats an HCL list. JSON values are valid HCL, and JSON escapes any newlines in strings. */
function formatList(list: readonly unknown[]): string {
  return `[${list.map((item) => JSON.stringify(item)).join(', ')}]`;
}
