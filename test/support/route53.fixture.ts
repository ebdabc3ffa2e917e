// Route 53, as moto emulates it. A proxy adds what moto lacks: it serves the records through pebble-challtestsrv, and
// rejects a batch whose DELETE or CREATE does not fit the current record, as the API reference of Route 53 specifies.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { Route53 } from '@aws-sdk/client-route-53';
import { findMotoServerCommand, startMoto } from '@lockstep/seal/aws-kms/moto.fixture';
import { type AwsResponse, buildAwsError } from './aws-proxy.fixture.ts';
import { resolveTxtValues } from './bind.fixture.ts';
import { reservePorts } from './cluster/ports.ts';
import { registerExitCleanup } from './exit-cleanup.ts';
import { startServerProgram } from './server-program.ts';
import { createTemporaryFolder } from './temporary-folder.ts';
import { waitUntil } from './wait.ts';

export interface Route53Zone extends AsyncDisposable {
  /** The proxy's URL. It accepts any credentials. */
  readonly endpoint: string;
  /** moto's own URL. A change through it is not served until the next change through the proxy. */
  readonly motoEndpoint: string;
  readonly hostedZoneId: string;
  /** The `host:port` that serves the zone's TXT records, but no NS record. */
  readonly dnsServer: string;
  /** A client of the proxy. */
  readonly client: Route53;
  /** Returns the sorted TXT values at a name, from moto. */
  readonly listTxtValues: (name: string) => Promise<readonly string[]>;
}

const motoCommand = findMotoServerCommand();

export const hasRoute53: boolean = motoCommand !== undefined && spawnSync('pebble-challtestsrv', ['-h']).status === 0;

/** Starts the three servers on loopback, with one hosted zone. */
export async function startRoute53(zone: string): Promise<Route53Zone> {
  if (motoCommand === undefined) throw new Error('moto is missing');
  const moto = await startMoto(motoCommand);
  const unregister = registerExitCleanup(() => void moto.close());
  const ports = await reservePorts();
  const dns = await startTxtServer(`127.0.0.1:${ports.grpc}`, `127.0.0.1:${ports.peer}`);
  const direct = createClient(moto.endpoint);
  const { HostedZone: created } = await direct.createHostedZone({ Name: zone, CallerReference: zone });
  const hostedZoneId = String(created?.Id).replace('/hostedzone/', '');

  const readRecords = async (): Promise<TxtRecords> => {
    const { ResourceRecordSets: all = [] } = await direct.listResourceRecordSets({ HostedZoneId: hostedZoneId });
    const records = all.filter(({ Type }) => Type === 'TXT');
    return new Map(
      records.map(({ Name = '', ResourceRecords: values = [] }) => [
        Name.replace(/\.$/, ''),
        values.map(({ Value = '' }) => Value.slice(1, -1)).toSorted(),
      ]),
    );
  };
  const relay = async (request: IncomingMessage): Promise<AwsResponse> => {
    const { method = '', url = '', headers } = request;
    const body = await text(request);
    const isChange = method === 'POST';
    if (isChange && !isBatchValid(body, await readRecords())) return buildAwsError(400, 'InvalidChangeBatch');
    const response = await fetch(`${moto.endpoint}${url}`, {
      method,
      headers: { authorization: String(headers.authorization), 'content-type': 'application/xml' },
      // The batch is valid, and moto would reject a CREATE that repeats an earlier one.
      body: isChange ? body.replaceAll('<Action>CREATE<', '<Action>UPSERT<') : null,
    });
    if (isChange) await dns.publish(await readRecords());
    return { status: response.status, body: await response.text() };
  };
  // The proxy relays one request at a time, so that a batch is atomic.
  let previous: Promise<unknown> = Promise.resolve();
  const proxy = createServer((request, response) => {
    previous = previous
      .then(() => relay(request))
      .then(
        ({ status, body }) => response.writeHead(status).end(body),
        () => response.destroy(),
      );
  });
  await once(proxy.listen(ports.http, '127.0.0.1'), 'listening');

  const endpoint = `http://127.0.0.1:${ports.http}`;
  return {
    endpoint,
    motoEndpoint: moto.endpoint,
    hostedZoneId,
    dnsServer: dns.address,
    client: createClient(endpoint),
    listTxtValues: async (name) => (await readRecords()).get(name) ?? [],
    [Symbol.asyncDispose]: async () => {
      unregister();
      proxy.close().closeAllConnections();
      dns[Symbol.dispose]();
      await moto.close();
    },
  };
}

/** The sorted values of each TXT record, by its name. */
type TxtRecords = ReadonlyMap<string, readonly string[]>;

interface TxtServer extends Disposable {
  readonly address: string;
  readonly publish: (records: TxtRecords) => Promise<void>;
}

function createClient(endpoint: string): Route53 {
  return new Route53({ endpoint, region: 'us-east-1', credentials: { accessKeyId: 'test', secretAccessKey: 'test' } });
}

function isBatchValid(xml: string, before: TxtRecords): boolean {
  const records = new Map(before);
  for (const [change] of xml.matchAll(/<Change>.*?<\/Change>/gs)) {
    const [, name = ''] = /<Name>(.*?)\.?<\/Name><Type>TXT</.exec(change) ?? [];
    const values = [...change.matchAll(/<Value>&quot;(.*?)&quot;</g)].map(([, value = '']) => value).toSorted();
    if (change.includes('<Action>CREATE<') && records.has(name)) return false;
    if (!change.includes('<Action>DELETE<')) continue;
    if (!isDeepStrictEqual(records.get(name), values)) return false;
    records.delete(name);
  }
  return true;
}

async function startTxtServer(address: string, management: string): Promise<TxtServer> {
  const disabled = ['-http01=', '-https01=', '-doh=', '-tlsalpn01='];
  const command = ['pebble-challtestsrv', ...disabled, '-dnsserver', address, '-management', management];
  const program = await startServerProgram(command, createTemporaryFolder('lockstep-dns-'), /Starting management/);
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`http://${management}/${path}`, { method: 'POST', body: JSON.stringify(body) });
  // The program logs its addresses before it listens.
  await waitUntil(() => post('clear-txt', { host: 'a.' }).catch(() => undefined));
  await waitUntil(() => resolveTxtValues(address, 'a.').catch(() => undefined));
  let served: TxtRecords = new Map();
  const publish = async (records: TxtRecords): Promise<void> => {
    for (const name of new Set([...served.keys(), ...records.keys()])) {
      const values = records.get(name) ?? [];
      const isRemoval = served.get(name)?.some((value) => !values.includes(value)) === true;
      // The program can remove only all values of a name.
      if (isRemoval) await post('clear-txt', { host: `${name}.` });
      const added = isRemoval ? values : values.filter((value) => served.get(name)?.includes(value) !== true);
      for (const value of added) await post('set-txt', { host: `${name}.`, value });
    }
    served = records;
  };
  return { ...program, address, publish };
}
