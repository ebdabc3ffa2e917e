// Follows the guides in docs/workloads as Ann, who has only her team's policy. The tests run in order.
// test/kubelet follows the guide for Kubernetes, and test/sequence those for a VM and a changed secret.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { reservePorts } from '../support/cluster/ports.ts';
import { readCommands } from '../support/command-blocks.ts';
import { listBlocks } from './page-commands.ts';
import { ServiceSite } from './service-site.fixture.ts';

const isRoot = process.getuid?.() === 0;
let site: ServiceSite;

const readGuide = (name: string): string => site.readPage(`docs/workloads/${name}.md`);
const readSections = (name: string, heading: RegExp): string => site.readSections(`docs/workloads/${name}.md`, heading);

beforeAll(async () => {
  site = await ServiceSite.start();
  await site.prepare();
});
afterAll(() => site.close());

test.each(['vm', 'nginx', 'api-key', 'kubernetes', 'ci'])('%s.md has three steps, and no policy or role', (name) => {
  expect(readGuide(name).match(/^## \d/gm)).toEqual(['## 1', '## 2', '## 3']);
  expect(listBlocks(readGuide(name)).filter(({ text }) => /policy|policies|\brole\b/.test(text))).toEqual([]);
});

test("the README's service receives a key and a database account", async () => {
  await site.follow(site.readPage('README.md'));
  const output = await site.run(`
    lockstep kv put secret/shop/production/orders API_KEY=example
    lockstep apply --env production
    lockstep run --env production -- sh -c 'printenv API_KEY; psql -XAtc "SELECT session_user" "$DATABASE_URL"'
    rm lockstep.yaml`);
  expect(output).toMatch(/^example\nv-/m);
  await site.run('lockstep service delete shop-production-orders');
});

test("a lead can patch, delete, undelete and list the team's secrets", async () => {
  const output = await site.run(`
    lockstep kv put secret/shop/production/old a=1
    lockstep kv patch secret/shop/production/old b=2
    lockstep kv delete secret/shop/production/old
    lockstep kv undelete -versions=2 secret/shop/production/old
    lockstep kv list secret/shop/production`);
  expect(output).toMatch(/^old$/m);
});

test("a lead's migration creates a table that outlives its account, and that the application can use but not drop", async () => {
  const query = (role: string, sql: string): Promise<string> =>
    site.run(`lockstep run --env PGUSER=database/creds/${role}#username --env PGPASSWORD=database/creds/${role}#password -- \
      psql -qAt -h 127.0.0.1 -p ${site.postgresql.port} -c '${sql}' postgres`);
  const account = (
    await query('shop-production-migrate', 'CREATE TABLE orders (id serial); SELECT session_user')
  ).trim();
  await expect.poll(() => site.postgresql.query('SELECT FROM pg_roles WHERE rolname = $1', [account])).toEqual([]);
  expect(await query('shop-production', 'INSERT INTO orders DEFAULT VALUES RETURNING id')).toBe('1\n');
  await expect(query('shop-production', 'DROP TABLE orders')).rejects.toThrow('must be owner');
});

test('a member deploys and changes a secret that she cannot read', async () => {
  await site.followAsAdministrator(readSections('deploy-without-reading', /^1\./));
  expect(await site.follow(readSections('deploy-without-reading', /^2\./))).toContain('billing-invoices');
  await site.run('lockstep service delete billing-invoices');
});

test('a lead allows a branch and a Kubernetes namespace, as the tutorial says', async () => {
  await site.run('lockstep team set shop production --remove --github=acme/shop@main --kubernetes=shop');
  await site.run(readCommands('start/database-and-certificate.md', 'lockstep team set'));
  expect(await site.run('lockstep team show shop')).toMatch(/github.*acme\/shop/i);
});

describe('a CI job', () => {
  const readJob = (file: string) =>
    parseYaml(listBlocks(readGuide('ci')).find((block) => block.file === file)?.text ?? '');
  const runJob = (command: string, variables: NodeJS.ProcessEnv): Promise<string> =>
    site.run(
      `cp ${site.node.caFile} lockstep-ca.pem; echo 'echo "$DEPLOY_TOKEN"' > deploy; chmod +x deploy; ${command}`,
      { ...variables, HOME: '/nonexistent' },
    );

  test('gets its secret in GitHub Actions, on the declared branch only', async () => {
    await site.follow(readGuide('ci'));
    const { permissions, env, steps } = readJob('.github/workflows/deploy.yaml').jobs.deploy;
    expect(permissions['id-token']).toBe('write');
    const runOn = (branch: string): Promise<string> =>
      runJob(steps.at(-1).run, {
        ...env,
        ACTIONS_ID_TOKEN_REQUEST_URL: `${site.issuer}/token`,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN: `repository=acme/shop&ref=refs/heads/${branch}`,
      });
    expect(await runOn('main')).toBe('example\n');
    await expect(runOn('other')).rejects.toThrow('cannot log in');
    expect(await site.run('lockstep service status shop-production-deploy')).toMatch(/Recent denials[^]*login/);
  });

  test('gets its secret in GitLab CI, on the declared branch only', async () => {
    await site.follow(readGuide('ci').replace('{ github:', '{ gitlab:').replace('apply -f', 'apply --yes -f'));
    const { id_tokens: tokens, variables, script } = readJob('.gitlab-ci.yml').deploy;
    const claims = { ...tokens.LOCKSTEP_ID_TOKEN, project_path: 'acme/shop', ref_type: 'branch' };
    const runOn = (ref: string): Promise<string> =>
      runJob(script, { ...variables, LOCKSTEP_ID_TOKEN: site.signJwt({ ...claims, ref }) });
    expect(await runOn('main')).toBe('example\n');
    await expect(runOn('other')).rejects.toThrow('cannot log in');
  });
});

describe('on a host', () => {
  const listAccounts = async (): Promise<readonly string[]> =>
    (await site.runOnHost('cat /var/log/journal')).match(/(?<=^connected as ).*/gm) ?? [];

  beforeEach((context) => context.skip(!isRoot, 'creating users on the simulated host needs root'));
  beforeAll(async () => {
    if (!isRoot) return;
    await site.installHost();
  });

  test('the service that the following guides examine starts', async () => {
    await site.follow(readSections('vm', /^\d/));
    await expect.poll(listAccounts).toEqual([expect.stringMatching(/^v-.*shop/)]);
  });

  test('nginx serves its certificate, and then the one of a changed definition', async () => {
    // The simulated systemctl does not wait until nginx listens.
    await site.follow(readGuide('nginx').replace('curl -sS', 'curl -sS --retry 30 --retry-connrefused'));
    await site.run("sed -i 's/format: pem/&, alt_names: [www.shop.example.com]/' web.yaml; lockstep apply -f web.yaml");
    const readNames = (): Promise<string> =>
      site.run("curl -sS --cacert shop-ca.pem -w '%{certs}' https://shop.example.com/");
    await expect.poll(readNames).toContain('DNS:www.shop.example.com');
  });

  test('check and status find the service on its host', async () => {
    // The changed service only has a warning until its host reports. It can then fail, because it is still starting.
    const checkNginx = (): Promise<string> => site.run('lockstep service check shop-production-web');
    await expect.poll(checkNginx, { interval: 1_000 }).toContain('has all that it needs');
    await expect.poll(() => site.run('lockstep service check'), { interval: 1_000 }).toContain(': 0 failed');
    const output = await site.follow(readSections('diagnose', /^Check/));
    expect(output).toContain('shop-production-orders has all that it needs.');
    expect(output).toMatch(/web-1 .* healthy/);
  });

  test('the history names the authors, and a rollback succeeds', async () => {
    expect(await site.followAsAdministrator(readSections('history', /^(# See|Policies)/))).toMatch(
      /Version 1, created .*ann.*Success!/s,
    );
  });

  test('a CI job migrates, releases a version and waits for it, with a token that can do nothing else', async () => {
    const guide = readGuide('release-from-ci');
    await site.follow(guide);
    await site.runAsAdministrator('lockstep apply -f rollout-role.yaml');
    await site.run(`
      sed -i 's|^    env:$|&\\n      RELEASE: secret/shop/production/release|' orders.yaml
      lockstep apply -f orders.yaml
      echo 'echo "migrated as $DB_USERNAME"' > migrate; chmod +x migrate`);
    const runJob = (script: string, branch = 'main'): Promise<string> =>
      site.run(script, {
        HOME: '/nonexistent',
        LOCKSTEP_ADDR: `https://127.0.0.1:1,${site.node.http}`,
        GITHUB_ACTIONS: 'true',
        GITHUB_SHA: 'c0ffee',
        ACTIONS_ID_TOKEN_REQUEST_URL: `${site.issuer}/token`,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN: `repository=acme/shop&ref=refs/heads/${branch}`,
      });
    const steps: readonly { readonly run: string }[] = parseYaml(listBlocks(guide).at(-1)?.text ?? '');
    const output = await runJob(steps.map(({ run }) => run).join('\n'));
    expect(output).toMatch(/^migrated as v-.*The rollout of shop-production-orders is complete/s);
    expect(await site.runOnHost('cat $(find /run -path "*/shop-production-orders/env")')).toMatch(
      /RELEASE_VERSION=.?c0ffee/,
    );

    const wait = steps.at(-1)?.run ?? '';
    await expect(runJob(wait, 'other')).rejects.toThrow('cannot log in');
    await expect(runJob(wait.replace('--wait=10m', '--now'))).rejects.toThrow('permission denied');
    await expect(runJob(wait.replace(/--login \S+/, '--service shop-production-release'))).rejects.toThrow(
      'docs/workloads/release-from-ci.md',
    );
  });

  test('a unit follows a definition that gains its first relay, and then loses it', async () => {
    const define = (env: object) => site.node.client.write('sys/services/shop-production-late', { env });
    const readLastStart = async (): Promise<string | undefined> =>
      (await site.runOnHost('cat /var/log/journal')).match(/(?<=^late: ).*/gm)?.at(-1);
    const API = 'secret/shop/production/orders';
    await define({ API });
    await site.runOnHost(`echo 'echo "late: \${DATABASE_URL-none}"; exec sleep 600' > /opt/late
      lockstep agent add-service shop-production-late -- sh /opt/late`);
    expect(await readLastStart()).toBe('none');
    await define({ API, DATABASE_URL: { relay: 'database/creds/shop-production' } });
    await expect.poll(readLastStart, { interval: 500 }).toMatch(/^postgresql:/);
    await define({ API });
    await expect.poll(readLastStart, { interval: 500 }).toBe('none');
  });

  test('add-service refuses a program that soon exits or fails its check, and gives its user a home', async () => {
    const add = (args: string) => site.runOnHost(`lockstep agent add-service shop-production-orders ${args}`);
    await expect(add('-- sleep 6')).rejects.toThrow(/exited after|not ready/);
    // This check passes only once.
    await expect(add("--health='mkdir /run/checked' -- sleep 60")).rejects.toThrow('health: sh exited with status 1');
    expect(await site.runOnHost('stat -c %U ~shop-production-orders')).toContain('shop-production-orders');
  });

  describe('a program behind a relay', () => {
    /** Defines a service with a relay. The database takes 12 seconds for each of the `slow` statements. */
    async function defineService(name: string, slow: 'creation' | 'revocation'): Promise<void> {
      const { client } = site.node;
      const statements = {
        creation: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`],
        revocation: ['DROP ROLE "{{name}}"'],
      };
      statements[slow].unshift('SELECT pg_sleep(12)');
      await client.write(`database/config/${name}`, {
        plugin_name: 'postgresql-database-plugin',
        connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${site.postgresql.port}/postgres`,
        allowed_roles: name,
        ...site.postgresql.admin,
      });
      await client.write(`database/roles/${name}`, {
        db_name: name,
        creation_statements: statements.creation,
        revocation_statements: statements.revocation,
      });
      const env = { KEY: `secret/shop/production/${name}#key`, DATABASE_URL: { relay: `database/creds/${name}` } };
      await site.run(`lockstep kv put secret/shop/production/${name} key=good`);
      await client.write(`sys/services/${name}`, { env });
      onTestFinished(async () => {
        await site.runOnHost(`systemctl stop ${name}`);
        await client.call('DELETE', `sys/services/${name}`);
      });
    }

    test.each(['creation', 'revocation'] as const)("fails add-service despite an account's slow %s", async (slow) => {
      const name = `shop-production-${slow}`;
      await defineService(name, slow);
      // A program that runs briefly passes some checks before the revocation starts.
      const command = slow === 'creation' ? 'false' : 'sleep 2';
      await expect(site.runOnHost(`lockstep agent add-service ${name} -- ${command}`)).rejects.toThrow(
        /exited after|its program is not running/,
      );
    });

    test('may start slowly, and halts a rollout if it exits', async () => {
      const name = 'shop-production-trial';
      await defineService(name, 'creation');
      await site.runOnHost(`echo '[ "$KEY" = good ] && exec sleep 600' > /opt/trial
        lockstep agent add-service ${name} -- sh /opt/trial`);
      await site.run(`lockstep kv put secret/shop/production/${name} key=bad`);
      await expect(site.run(`lockstep service rollout ${name} --wait=2m`)).rejects.toMatchObject({
        stdout: expect.stringContaining('the health check did not pass'),
      });
    });
  });

  test('a job calls an API through nginx with a key that it cannot read or redirect', async () => {
    const { http: apiPort, grpc: proxyPort } = await reservePorts();
    const issued = await site.node.client.write('pki/issue/shop-production', { common_name: 'shop.example.com' });
    const requests: string[] = [];
    const identity = { cert: String(issued['certificate']), key: String(issued['private_key']) };
    const api = createServer(identity, ({ url, headers }, response) => {
      requests.push(`${headers.host}${url} ${headers.authorization}`);
      response.end();
    });
    await once(api.listen(apiPort, '127.0.0.1'), 'listening');
    onTestFinished(() => void api.close());
    // The API has a name of the team's role, and the host trusts the cluster's CA.
    await site.runOnHost('echo 127.0.0.1 shop.example.com >> /etc/hosts; mkdir -p /etc/ssl/certs');
    writeFileSync(join(site.folder, 'web-1/etc/ssl/certs/ca-certificates.crt'), await site.run('lockstep pki ca'));
    const host = `shop.example.com:${apiPort}`;
    const proxy = `127.0.0.1:${proxyPort}`;
    await site.follow(readGuide('api-key').replace('api.example.com', host).replaceAll('127.0.0.1:8100', proxy));

    const path = '/v1/chat/completions';
    const send = (options: string): Promise<string> =>
      site.run(`curl -s --path-as-is -o /dev/null -w '%{http_code}' ${options} || true`);
    expect(await send(`-d '' -H 'Host: other.example.com' -H 'Authorization: none' ${proxy}${path}`)).toBe('200');
    expect(await send(`-X TRACE ${proxy}${path}`)).toBe('405');
    for (const options of [`${proxy}${path}`, `-d '' ${proxy}/v1/keys`, `-d '' ${proxy}${path}/../../keys`])
      expect(await send(options)).toBe('403');
    expect(requests).toEqual([`${host}${path} Bearer sk-example`, `${host}${path} Bearer sk-example`]);

    await site.run(`lockstep kv put secret/shop/production/ai key='new"; return 500; #'`);
    const readLastRequest = (): Promise<unknown> => send(`-d '' ${proxy}${path}`).then(() => requests.at(-1));
    await expect.poll(readLastRequest, { interval: 500 }).toBe(`${host}${path} Bearer new"; return 500; #`);

    const { certificate, private_key } = await site.node.client.write('pki/issue/shop-production', {
      common_name: 'www.shop.example.com',
    });
    api.setSecureContext({ cert: String(certificate), key: String(private_key) });
    await expect.poll(() => send(`-d '' ${proxy}${path}`)).toBe('502');
  });

  test("a lead replaces a service's credentials", async () => {
    expect(await site.follow(readSections('change-a-secret', /^Replace database/))).toContain('Success!');
  });

  test("removing the host drops its service's account", async () => {
    const [account] = await listAccounts();
    await site.runAsAdministrator('lockstep host remove web-1');
    await expect.poll(() => site.postgresql.query('SELECT FROM pg_roles WHERE rolname = $1', [account])).toEqual([]);
  });
});

test('a lead compares two namespaces, and sees what the second lacks before its deployment', async () => {
  const [prepare = '', logIn = '', compare = ''] = listBlocks(readSections('diagnose', /^Compare/)).map(
    ({ text }) => text,
  );
  await site.runAsAdministrator(`
    lockstep write sys/config/namespace-access allowed_addresses=127.0.0.1
    ${prepare}`);
  await site.run(`
    ${logIn.replace('invitation"', '$& password=ann-password')}
    echo 'services: { shop-dev-a: { env: { A: secret/shop/dev/a } } }' > a.yaml
    lockstep kv put -context=eu secret/shop/dev/a key=1
    lockstep apply -context=eu -f a.yaml`);
  await expect(site.run(compare)).rejects.toMatchObject({
    code: 2,
    stdout: expect.stringMatching(/secret\/shop\/dev\/a +the secret does not exist.*key/),
  });
  await site.run('lockstep kv put -context=us secret/shop/dev/a key=2; lockstep apply -context=us -f a.yaml');
  expect(await site.run(compare)).toContain('us: lacks nothing');
});
