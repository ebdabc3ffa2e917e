import type { SeededRandom } from '../simulator/random.ts';
import type { Interval, Response } from './client.ts';
import { loop } from './platform/virtual-time.ts';
import type { Operation } from './workload.ts';
import { ignoreFailure, RequestFailure, requireOk, type World } from './world.ts';

/**
 * Prepares scripts: sequences of requests with known results, in the manner of Go's script tests. Each runs in a new
 * mount, beside other steps and faults, or else in `finish`. A line has this form:
 *
 *     [!] OPERATION PATH [FIELD=VALUE…] [-> FIELD=EXPECTED… VARIABLE:FIELD…]
 *
 * `!` requires a rejection. A path is relative to the mount unless it starts with `sys/`, `auth/` or `identity/`.
 * `(a|b)` is a random choice, but a line with `!` runs with every choice.
 * `$name` is a variable, or the latest response field of that name.
 * A value that starts with a bracket or quote is JSON.
 *
 * @param type - The type of the mounts. A violation is named `rule/TYPE`.
 */
export function createScripts(
  world: World,
  type: string,
  ...scripts: readonly string[]
): { readonly run: Operation; readonly finish: () => Promise<void> } {
  const pending = new Set(scripts);
  const runNext = async (random: SeededRandom, id: number): Promise<void> => {
    if (pending.size === 0) throw new RequestFailure('no script remains');
    const script = random.pick([...pending]);
    const mount = `${type}-script-${id}`;
    pending.delete(script);
    const sentMs = performance.now();
    try {
      await world.write(`sys/mounts/${mount}`, { type });
      await runScript({ world, type, mount, sentMs }, random, script);
    } catch (error) {
      pending.add(script);
      throw error;
    }
  };
  const finish = async (): Promise<void> => {
    for (let left = pending.size; left > 0; left--) await runNext(loop.random, -left).catch(ignoreFailure);
  };
  return { run: runNext, finish };
}

/** Runs a script once. A rollback after `sentMs` excuses any result. */
export async function runScript(run: ScriptRun, random: SeededRandom, script: string): Promise<void> {
  const variables = new Map([['mount', run.mount]]);
  for (const template of script.trim().split(/\n\s*/)) {
    const lines = expandChoices(template);
    for (const line of template.startsWith('!') ? lines : [random.pick(lines)]) await runLine(run, variables, line);
  }
}

/**
 * Returns true for a success, and false if the handler has rejected the request.
 *
 * @throws {RequestFailure} For any other error, which a fault may have caused.
 */
export function isAccepted(response: Response): boolean {
  // A new key is refused with 400 while the standby region lags.
  if (response.errors?.[0]?.startsWith('standby region') === true) requireOk(response);
  return ![400, 404].includes(response.status) && requireOk(response).ok;
}

/** Reports whether no rollback can have undone what the requests wrote or read. */
export function isDurable({ listRollbacks }: World, ...requests: readonly Interval[]): boolean {
  return requests.every((request) => listRollbacks(request).length === 0);
}

interface ScriptRun {
  readonly world: World;
  readonly type: string;
  readonly mount: string;
  readonly sentMs: number;
}

function expandChoices(line: string): readonly string[] {
  const [group = '', choices] = /\(([^()]*\|[^()]*)\)/.exec(line) ?? [];
  return choices?.split('|').flatMap((choice) => expandChoices(line.replace(group, () => choice))) ?? [line];
}

async function runLine(run: ScriptRun, variables: Map<string, string>, line: string): Promise<void> {
  const { world, type, sentMs } = run;
  const [request = '', results] = line.replace(/^! /, '').split(' -> ');
  const [verb, path = '', ...fields] = request.split(' ');
  const expand = (text: string): string => text.replaceAll(/\$(\w+)/g, (_, name) => variables.get(name) ?? name);
  const data = fields.map((field) => {
    const [name, value = ''] = field.split(/=(.*)/);
    return [name, /^["[{]/.test(value) ? JSON.parse(expand(value).replaceAll('\n', '\\n')) : expand(value)];
  });
  const operation = (['read', 'list', 'patch', 'delete'] as const).find((one) => one === verb) ?? 'write';
  const target = expand(/^(sys|auth|identity)\//.test(path) ? path : `$mount/${path}`);
  const response = await world.call(operation, target, Object.fromEntries(data));
  const fail = (actual: string): never => {
    if (isDurable(world, { ...response, sentMs })) world.fail(`rule/${type}`, `${line}: ${actual}`);
    throw new RequestFailure(line);
  };
  // A misspelled path must not count as a rejection.
  if (isAccepted(response) === line.startsWith('!') || response.errors?.[0]?.startsWith('unsupported path') === true)
    fail(`${response.status} ${response.errors?.join() ?? 'accepted'}`);
  const received = new Map(listFields({ ...Object(response.data), lease_id: response.lease_id || undefined }));
  for (const result of results?.split(' ') ?? []) {
    const [name = '', sign, value = ''] = result.split(/([=:])(.*)/);
    if (sign === ':') variables.set(name, received.get(value) ?? fail(`${value} is missing`));
    else if ((received.get(name) ?? '') !== expand(value)) fail(`${name} is ${received.get(name)}`);
  }
  for (const [name, value] of received) if (name !== 'mount') variables.set(name, value);
}

/** Lists the fields of an object at any depth, with names such as `metadata.version`. */
function listFields(value: object, prefix = ''): [name: string, value: string][] {
  return Object.entries(value).flatMap(([name, field]): [string, string][] => {
    if (field === undefined || field === null) return [];
    return [
      [prefix + name, String(field)],
      ...(typeof field === 'object' ? listFields(field, `${prefix}${name}.`) : []),
    ];
  });
}
