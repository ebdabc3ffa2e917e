// Parses a service's variables. The server and the agent share this code, so both enforce the same rules.
import type { Mapping } from './file-spec.ts';
import { sourcesPerWorkloadMax } from './limits.ts';
import { listNamedSources } from './parse-files.ts';
import { parseRelayVariable } from './parse-relay.ts';
import { parseTemplateSetting } from './parse-template-setting.ts';
import { findReservation, type VariableAssignment } from './reserved-variables.ts';
import type { Setting } from './setting.ts';
import { variableNamePattern } from './shell-syntax.ts';
import { listPaths, listSuppliers } from './variables.ts';

/** Maximum entries of a service's `require`. Each is compared with every mapping. */
const requiredVariablesMax = 256;
/** Maximum length of a key of `env`. A prefix also names a file. */
const variableNameLengthMax = 100;

/** The settings of a variable that is not written as `PATH#FIELD`. */
export const variableKeys: readonly string[] = ['value', 'from', 'sources', 'template', 'relay'];

/**
 * Parses `env_from`, `env` and `require` of a definition or a delivery, and returns their mappings in that order.
 *
 * @throws {ConfigError}
 */
export function parseServiceVariables(root: Setting): readonly Mapping[] {
  const whole = root.get('env_from');
  const env = root.get('env');
  const required = root.get('require');
  const paths = whole.asOptionalList();
  const entries = env.optional?.asEntries() ?? [];
  if (paths.length + entries.length > sourcesPerWorkloadMax)
    env.fail(`must have at most ${sourcesPerWorkloadMax} entries, together with env_from`);
  const mappings = [
    ...paths.map((path) => mapSecret('env_from', undefined, parsePath(path))),
    ...entries.map(([name, setting]) => parseVariable(name, setting)),
  ];
  if (listPaths(mappings).length > sourcesPerWorkloadMax)
    env.fail(`must have at most ${sourcesPerWorkloadMax} different sources`);
  if (required.asOptionalList().length > requiredVariablesMax)
    required.fail(`must have at most ${requiredVariablesMax} variables`);
  return [...mappings, ...required.asOptionalList().map((setting) => parseRequirement(setting, mappings))];
}

const declaredIn = 'service';

function mapSecret(origin: string, name: string | undefined, path: string): Mapping {
  return { kind: 'secret', origin, declaredIn, name, path };
}

function parseVariable(name: string, setting: Setting): Mapping {
  const origin = `env.${name}`;
  requireVariableName(name, setting);
  if (!setting.isMapping) {
    const [target = '', field] = setting.asText(/^[^#]+(#[^#\s\p{Cc}]+)?$/u, 'PATH or PATH#FIELD').split('#');
    const path = parsePath(setting, target, '; write a literal as {value: TEXT}');
    if (field === undefined) return mapSecret(origin, name, path);
    requireSettable({ name }, setting);
    return { kind: 'field', origin, declaredIn, name, path, field };
  }
  requireSettable({ name }, setting);
  if (setting.get('relay').optional !== undefined) return parseRelayVariable(name, setting);
  const value = setting.allowKeys(variableKeys).get('value').optional;
  if (value !== undefined) {
    if (setting.asEntries().length > 1) value.fail('cannot be combined with from, sources or template');
    const text = value.asText(/^[^\0]*$/, 'text without a NUL character');
    requireSettable({ name, value: text }, setting);
    return { kind: 'value', origin, declaredIn, name, value: text };
  }
  const named = listNamedSources(setting);
  const sourceNames = named?.map(([key]) => key);
  const format =
    parseTemplateSetting(setting, sourceNames, undefined) ?? setting.fail('needs value, template or relay');
  const sources = named?.map(([, source]) => (source.isText ? source : source.allowKeys(['from']).get('from')));
  const paths = (sources ?? [setting.get('from')]).map((source) => parsePath(source));
  return { kind: 'template', origin, declaredIn, name, paths, format };
}

function parseRequirement(setting: Setting, mappings: readonly Mapping[]): Mapping {
  const name = setting.asText();
  requireVariableName(name, setting);
  requireSettable({ name }, setting);
  if (listSuppliers(mappings, name).length === 0) setting.fail(`is ${name}, which no entry of env or env_from can set`);
  return { kind: 'required', origin: 'require', declaredIn, name };
}

function parsePath(setting: Setting, path = setting.asText(), advice = ''): string {
  if (!path.includes('/') || path.split('/').some((segment) => /^\.{0,2}$|[#\p{Cc}]/u.test(segment)))
    setting.fail(`must name one secret, such as secret/shop/orders${advice}`);
  return path;
}

function requireVariableName(name: string, setting: Setting): void {
  if (!variableNamePattern.test(name) || name.length > variableNameLengthMax)
    setting.fail(`must be named with up to ${variableNameLengthMax} letters, digits and _, and no leading digit`);
}

/** An entry of `env` is the definition's consent to a runtime's variable, such as `JAVA_OPTS`. */
function requireSettable(assignment: VariableAssignment, setting: Setting): void {
  if (findReservation(assignment) === 'system')
    setting.fail(
      'is a reserved variable that controls every program, which a definition cannot set; set it where the program starts, such as its systemd unit',
    );
}
