// Invariants: a read returns the last acknowledged write, or one that ran beside it. A version is written once, and is
// readable unless it is deleted or destroyed. In every version, a field that refers to another has that field's value.
import type { SeededRandom } from '../../simulator/random.ts';
import type { Response } from '../client.ts';
import { withDrawnCallers } from '../model/open-model.ts';
import { Register } from '../register.ts';
import { createScripts, isAccepted, isDurable } from '../script.ts';
import type { Operations, Workload } from '../workload.ts';
import { minuteMs, pickRecent, type World } from '../world.ts';

type Secret = { data: { [field: string]: string } };

const script = `
  write a value=1
  write dir/b value=2
  delete dir/b
  ! read dir/b
  write sys/mounts/$mount/tune options={"version":"2"}
  read data/a -> data.value=1 metadata.version=1
  write config max_versions=1
  write (config|metadata/a) max_versions=2 cas_required=true
  patch metadata/a custom_metadata={"owner":"a"} rotation_period=24h
  ! (write|patch) data/a data={"value":2}
  ! (write|patch) data/a data={"value":2} options={"cas":(0|2)}
  write data/a data={"value":2} options={"cas":1}
  patch data/a data={"value":null,"other":3} options={"cas":2}
  ! read data/a version=1
  read data/a version=2 -> data.value=2
  read data/a -> data.value= data.other=3 time:metadata.created_time
  read subkeys/a -> subkeys.other=
  write rollback/a version=2 options={"cas":3} -> version=4
  write (delete|destroy)/a versions=3
  ! read (data|subkeys)/a version=3
  ! write rollback/a version=3 options={"cas":4}
  write destroy/a versions=3
  write undelete/a versions=3
  read metadata/a -> versions.3.destroyed=true versions.4.destroyed=false oldest_version=3 custom_metadata.owner=a
  delete data/a
  ! write data/a data={} options={"cas":(0|3)}
  ! patch data/a data={} options={"cas":4}
  ! write import/a created_time=$time updated_time=$time versions={"3":{"created_time":"$time","data":{}}}
  write import/b created_time=$time updated_time=$time versions={"3":{"created_time":"$time","data":{}}}
  delete metadata/a
  ! read data/a version=2
  list metadata -> keys=b
  write data/a data={"value":{"a":1,"b":2}} options={"cas":0} -> version=1 custom_metadata.owner=
  patch data/a data={"value":{"a":null,"c":3}} options={"cas":1}
  read data/a -> data.value.a= data.value.b=2 data.value.c=3`;

/** A copy or move keeps the settings, and the state and data of each version. */
const copyScript = `
  write sys/mounts/$mount/tune options={"version":"2"}
  write metadata/a/a max_versions=5 custom_metadata={"owner":"a"}
  write data/a/a data={"value":1}
  write data/a/a data={"value":2}
  write data/a/a data={"value":3}
  write delete/a/a versions=(1|1,3)
  write destroy/a/a versions=2
  write copy/(a/a to=b/a|a to=b recursive=true)
  write move/(b/a to=c/a|b to=c recursive=true)
  ! read data/(a|b|c)/a version=(1|2)
  write undelete/c/a versions=1,2,3
  read data/c/a version=1 -> data.value=1
  read data/c/a -> data.value=3
  ! read data/(a/a version=1|b/a|c/a version=2)
  read metadata/c/a -> max_versions=5 custom_metadata.owner=a versions.2.destroyed=true`;

/** Without a limit, a secret keeps more than Vault's ten versions. */
const defaultLimitScript = `
  write sys/mounts/$mount/tune options={"version":"2"}
  write data/b data={} -> time:created_time
  write import/a created_time=$time updated_time=$time versions={${listImportedVersions(10)}}
  write data/a data={} options={"cas":10} -> version=11
  read data/a version=1 -> metadata.version=1
  read metadata/a -> max_versions=0 oldest_version=0`;

function listImportedVersions(count: number): string {
  return Array.from({ length: count }, (_, index) => `"${index + 1}":{"created_time":"$time","data":{}}`).join();
}

const linkedReferences = { url: 'db://app:${key}@db', flag: '--url ${url}', dsn: 'Server=db;Password=${key}' };

export const workload: Workload = {
  weight: 4,
  setUp: async (shared, choices) => {
    const world = await withDrawnCallers(shared, choices);
    const { call, write, fail } = world;
    await write('sys/mounts/kv', { type: 'kv-v2' });
    await write('kv/data/patched', { data: {} });
    await write('kv/metadata/versioned', { max_versions: 500 });
    await write('kv/metadata/expiring', { delete_version_after: '5m' });
    await write('kv/data/expiring', { data: {} });
    await write('kv/data/linked', { data: { key: 'first' }, references: linkedReferences });
    const scripts = createScripts(world, 'kv', script, copyScript, defaultLimitScript);
    const expiredMs = world.cluster.wallMs + 6 * minuteMs;
    const fields = ['a', 'b', 'patched', 'patched', 'patched'].map((name, key) => ({
      name,
      key,
      register: new Register(world, ''),
    }));
    const read = async ({ name, key, register }: (typeof fields)[number]): Promise<void> => {
      const response = await call<Secret>('read', `kv/data/${name}`);
      const value = isAccepted(response) ? (response.data.data[key] ?? '') : '';
      const possible = register.listPossible(response);
      if (!possible.includes(value)) fail('lost-write/kv', `${name} is "${value}", not one of ${possible.join()}`);
    };
    return {
      operations: {
        write: (random, id) => {
          const { name, key, register } = random.pick(fields);
          const value = `kv-secret-value-${id}`;
          const operation = name === 'patched' ? 'patch' : 'write';
          world.secrets.add(value);
          return register.write(value, () => call(operation, `kv/data/${name}`, { data: { [key]: value } }));
        },
        delete: (random) => {
          const { name, register } = random.pick(fields.slice(0, 2));
          return register.write('', () => call('delete', `kv/${random.pick(['data', 'metadata'])}/${name}`));
        },
        read: (random) => read(random.pick(fields)),
        ...createVersionOperations(world),
        changeLinked: (random, id) => changeLinked(world, random, id),
      },
      eachRound: { runScript: scripts.run },
      check: async () => {
        await Promise.all([...fields.map(read), checkLinked(world)]);
        if (world.cluster.wallMs > expiredMs && (await call('read', 'kv/data/expiring')).ok) fail('kv-version/expired');
      },
      finish: scripts.finish,
    };
  },
};

/** Each of these writes keeps the references, in any order. The removal and the semicolon must fail. */
async function changeLinked(world: World, random: SeededRandom, id: number): Promise<void> {
  const { call, read } = world;
  const path = 'kv/data/linked';
  const key = `kv-linked-value-${id}`;
  world.secrets.add(key);
  const { data, metadata } = (await read<Secret & { metadata: { version: number } }>(path)).data;
  const change = random.pick([
    () => call('patch', path, { data: { key } }),
    () => call('patch', path, { data: { key: null } }),
    () => call('patch', path, { data: { key: `${key};Server=other` } }),
    () => call('write', path, { data }),
    () => call('write', path, { data: { key }, references: linkedReferences }),
    () => call('write', 'kv/rollback/linked', { version: Math.max(1, metadata.version - 1) }),
  ]);
  await change();
  await checkLinked(world);
}

async function checkLinked({ read, fail }: World): Promise<void> {
  const response = await read<Secret & { references: object }>('kv/data/linked', { references: true });
  const { data, references } = response.data;
  if (String(data['dsn']).split(';').length !== 2) fail('kv-reference/structure', response.body.toString());
  const url = `db://app:${data['key']}@db`;
  if (data['url'] !== url || data['flag'] !== `--url ${url}` || Object.keys(references).length !== 3)
    fail('kv-reference/stale', response.body.toString());
}

function createVersionOperations(world: World): Operations {
  const { call, read, write, fail, cluster } = world;
  const path = 'kv/data/versioned';
  const written: (Response<{ version: number }> & { value: string })[] = [];
  const listDurable = (): typeof written => written.filter((one) => isDurable(world, one));
  // A rollback reuses version numbers, so a flag belongs to a number and not to a write.
  const flags: { [name: string]: Register<boolean> } = {};
  const getFlag = (name: string, version: number) => (flags[name + version] ??= new Register(world, false));
  const add = async (value: string, options: object, idempotencyKey?: string) => {
    const response = await write<{ version: number }>(path, { data: { value }, options }, { idempotencyKey });
    written.push({ ...response, value });
    return response;
  };
  const verify = async (one: (typeof written)[number]): Promise<void> => {
    const { version } = one.data;
    const response = await call<Secret>('read', path, { version });
    const possible = ['delete', 'destroy'].map((name) => getFlag(name, version).listPossible(response));
    const isRight = isAccepted(response)
      ? response.data.data['value'] === one.value && possible.every((values) => values.includes(false))
      : possible.flat().includes(true);
    if (!isRight && isDurable(world, one)) fail('kv-version/read', `version ${version}: ${response.body.toString()}`);
  };
  return {
    checkAndSet: async (_, id) => {
      const cas = (await read<{ current_version: number }>('kv/metadata/versioned')).data.current_version;
      const { version } = (await add(`${id}`, { cas })).data;
      if (version !== cas + 1) fail('kv-version/check-and-set', `cas=${cas} wrote version ${version}`);
    },
    repeatWrite: async (random, id) => {
      const startMs = cluster.wallMs;
      const send = () => add(`${id}`, {}, `kv-${id}`);
      const both = random.chance(0.5) ? await Promise.all([send(), send()]) : [await send(), await send()];
      const isRemembered = cluster.wallMs < startMs + 9 * minuteMs && isDurable(world, ...both);
      if (isRemembered && both[0]?.data.version !== both[1]?.data.version) fail('kv-version/idempotency', `kv-${id}`);
    },
    changeVersion: async (random) => {
      const one = pickRecent(random, listDurable());
      const action = random.pick(['delete', 'undelete', 'destroy']);
      const send = () => call('write', `kv/${action}/versioned`, { versions: [one.data.version] });
      await getFlag(action.replace('un', ''), one.data.version).write(action !== 'undelete', send);
      await verify(one);
    },
    readVersion: (random) => verify(pickRecent(random, listDurable())),
  };
}
