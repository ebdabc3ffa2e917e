// Invariant: a setting has its last acknowledged value. These settings need no external system.
import { Register } from '../register.ts';
import { createScripts, isAccepted } from '../script.ts';
import type { Workload } from '../workload.ts';
import { inRoot } from '../world.ts';

const url = 'https://127.0.0.1:1';

/** Each function returns a request's fields, of which one contains the marker. */
const settings: { readonly [path: string]: (marker: string) => object } = {
  'sys/policies/password/a': (marker) => ({ policy: `length = 20\nrule "charset" { charset = "${marker}" }` }),
  'sys/events/webhooks/a': (marker) => ({ url, secret: `whsec_${'A'.repeat(32)}`, event_types: marker }),
  'sys/config/auditing/request-headers/marker-0': () => ({ hmac: true }),
  'sys/import/objects/sys/policies/acl/imported': (source) => ({ source, state: 'imported' }),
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
  delete roles/a
  ! read roles/a`;

export const workload: Workload = {
  setUp: async (world) => {
    const scripts = createScripts(world, 'aws', awsScript);
    const objects = Object.entries(settings).map(([path, create]) => ({
      path,
      create,
      register: new Register(world, ''),
    }));
    const findMarker = (text: string): string => /marker-\d+/.exec(text)?.[0] ?? '';
    const read = async ({ path, register }: (typeof objects)[number]): Promise<void> => {
      // Only a list shows the sources of imports.
      const response = await world.call('read', /^sys\/import\/objects/.exec(path)?.[0] ?? path, {}, inRoot);
      const marker = isAccepted(response) ? findMarker(response.body.toString()) : '';
      if (!register.listPossible(response).includes(marker))
        world.fail('lost-write/setting', `${path} has "${marker}"`);
    };
    return {
      operations: {
        change: (random, id) => {
          const { path, create, register } = random.pick(objects);
          if (random.chance(0.3)) return register.write('', () => world.call('delete', path, {}, inRoot));
          const data = create(`marker-${id}`);
          return register.write(findMarker(path + JSON.stringify(data)), () => world.call('write', path, data, inRoot));
        },
      },
      eachRound: { runScript: scripts.run },
      check: () => Promise.all(objects.map(read)),
      finish: () => Promise.all([scripts.finish(), ...objects.map(({ path }) => world.remove(path, {}, inRoot))]),
    };
  },
};
