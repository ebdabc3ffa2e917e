// Invariant: a setting has its last acknowledged value. These settings need no external system.
import { Register } from '../register.ts';
import { createScripts, isAccepted, runScript } from '../script.ts';
import type { Workload } from '../workload.ts';
import { enterNamespace, minuteMs, type World } from '../world.ts';

export const url = 'https://127.0.0.1:1';
export const password = 'password-in-settings';

/** Each function returns a request's fields, of which one contains the marker. */
const settings: { readonly [path: string]: (marker: string) => object } = {
  'sys/policies/password/a': (marker) => ({ policy: `length = 20\nrule "charset" { charset = "${marker}" }` }),
  'sys/events/webhooks/a': (marker) => ({ url, secret: `whsec_${'A'.repeat(32)}`, event_types: marker }),
  'sys/config/auditing/request-headers/marker-7654000': () => ({ hmac: true }),
  'sys/import/objects/sys/policies/acl/imported': (source) => ({ source, state: 'imported' }),
  'sys/config/namespace-access': (plugins) => ({ plugins }),
  'sys/external-keys/configs/a': (mount_path) => ({
    plugin: 'transit',
    address: url,
    token: 'a',
    mount_path,
    verify: false,
  }),
};

const awsScript = `
  write config/root access_key=AKIAEXAMPLE secret_key=example iam_endpoint=${url} sts_endpoint=${url}
  read config/root -> secret_key=
  write config/lease lease=1h lease_max=2h
  write roles/a credential_type=assumed_role role_arns=arn:aws:iam::123456789012:role/a
  ! write (sts|creds)/a role_arn=arn:aws:iam::123456789012:role/b
  write roles/a arn=arn:aws:iam::123456789012:policy/a
  read roles/a -> credential_type=iam_user
  ! write roles/a arn=arn:aws:iam::123456789012:policy/a user_path=/a/
  write roles/a credential_type=federation_token
  ! write roles/a external_id=a
  delete roles/a
  ! read roles/a`;

const staticRole = { username: 'a', user_id: 'a', rotation_period: 86_400, access_key: 'a', secret_key: 'staged' };
const staged = { key: 'static-roles/a', value: btoa(JSON.stringify({ ...staticRole, rotate_at_ms: 4e12 })) };
const subject = '00000000-0000-4000-8000-000000000000';

/** These requests would disturb other workloads, so they run after the last round. */
const rootScript = `
  write sys/config/cluster-address address=${url}
  read sys/config/cluster-address -> address=${url}
  ! write sys/regions/waiver ttl=169h
  write sys/regions/waiver ttl=1h
  delete sys/regions/waiver
  read sys/regions/waiver -> expire_time=
  write sys/cluster/invite
  delete sys/cluster/invites/$id
  ! delete sys/cluster/invites/$id
  write sys/quotas/namespace-defaults max_mounts=7
  write sys/namespaces/limited
  delete sys/quotas/namespace-defaults
  read sys/quotas/namespace/limited -> max_mounts=7
  ! delete sys/namespaces/limited force=true
  delete sys/namespaces/limited
  delete sys/namespaces/limited force=true
  write sys/audit-hash/file input=a
  write identity/entity name=$mount
  write identity/import/subjects/$id subject=${subject}
  write identity/lookup/entity id=$id -> name=$mount
  write identity/entity
  ! write identity/import/subjects/$id subject=${subject}
  write auth/token/lookup-self
  write auth/token/lookup-accessor accessor=$accessor -> id=
  write sys/capabilities-accessor accessor=$accessor path=a -> capabilities=root
  write sys/capabilities-self path=a -> capabilities=root
  write (auth/token|sys/leases)/tidy
  ! write sys/plugins/pins/secret/a version=v1.0.0
  delete sys/plugins/pins/secret/a
  ! read sys/plugins/pins/secret/a
  read sys/plugins/pins
  ! write sys/plugins/catalog/a command=a
  write sys/rotate/keyring
  ! write sys/forwarding/mounts/$mount
  delete sys/forwarding/journal/$mount
  delete sys/forwarding/mounts/$mount
  delete sys/forwarding
  write sys/mounts/$mount type=aws options={"awaits_take_over":"true"}
  write config/root access_key=AKIAEXAMPLE secret_key=example iam_endpoint=${url} sts_endpoint=${url}
  write sys/import/mounts/$mount state=copied
  write sys/import/staged/$mount entries=${JSON.stringify([staged])}
  ! read static-creds/a
  write sys/import/take-over mounts=$mount
  read static-creds/a -> secret_key=staged
  ! write sys/import/staged/$mount entries=${JSON.stringify([staged])}
  delete sys/import/mounts/$mount
  write roles/a credential_type=iam_user iam_groups=a`;

export const workload: Workload = {
  setUp: async (world, choices) => {
    const scripts = createScripts(world, 'aws', awsScript);
    const root = enterNamespace(world, undefined);
    const objects = Object.entries(settings).map(([path, build]) =>
      trackSetting(root, path, (marker) => build(`marker-${marker}`)),
    );
    return {
      operations: { change: (random, id) => random.pick(objects).change(id, random.chance(0.3)) },
      eachRound: { runScript: scripts.run },
      check: () => Promise.all(objects.map(({ check }) => check())),
      finish: async () => {
        await Promise.all([scripts.finish(), ...objects.map(({ change }) => change(0, true))]);
        const run = { world: root, type: 'settings', mount: 'settings', sentMs: performance.now() };
        await runScript(run, choices, rootScript);
        // After a rollback, the scan for orphans would connect to IAM.
        if (world.rollbacks.length === 0 && world.cluster.machines.length === 1) await world.settle(11 * minuteMs);
        await root.remove('sys/mounts/settings');
      },
    };
  },
};

type Setting = {
  readonly change: (id: number, deletes: boolean) => Promise<void>;
  readonly check: () => Promise<void>;
};

/**
 * @param build - Returns a request's fields, of which one contains `marker`.
 *   That is a number, and reads must return it.
 */
export function trackSetting(world: World, path: string, build: (marker: string) => object | undefined): Setting {
  const register = new Register(world, '');
  const findMarker = (text: string): string => /\b7654\d{3}\b/.exec(text)?.[0] ?? '';
  const check = async (): Promise<void> => {
    // Only a list shows the sources of imports.
    const response = await world.call('read', /^sys\/import\/objects/.exec(path)?.[0] ?? path);
    const text = isAccepted(response) ? response.body.toString() : '';
    if (text.includes(password)) world.fail('password-revealed', path);
    if (!register.listPossible(response).includes(findMarker(text)))
      world.fail('lost-write/setting', `${path} ${text}`);
  };
  const change: Setting['change'] = async (id, deletes) => {
    const data = build(`${7_654_000 + (id % 1_000)}`);
    if (deletes && !path.endsWith('/config')) await register.write('', () => world.call('delete', path));
    else await register.write(findMarker(path + JSON.stringify(data)), () => world.call('write', path, data));
    await check();
  };
  return { change, check };
}
