import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { parseConfig, createConfigSectionSchema } from '@lockstep/server/config-reader';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { parseTraceParent } from '@lockstep/server/telemetry/tracing/trace-parent';
import { TraceExporter, type TracesConfig, queuedTracesMax } from '@lockstep/server/telemetry/tracing/traces';
import { createTracesSchema } from '@lockstep/server/telemetry/tracing/traces-config';
import { createLogger } from '@lockstep/server/telemetry/log';

const traceId = '0af7651916cd43dd8448eb211c80319c';
const spanId = 'b7ad6b7169203331';
const traceparent = `00-${traceId}-${spanId}-01`;

interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly attributes?: readonly { readonly key: string; readonly value: { readonly stringValue: string } }[];
}

function parseSpans(message: string): readonly Span[] {
  const { resourceSpans } = JSON.parse(message);
  return Array.from<{ scopeSpans: { spans: Span[] }[] }>(resourceSpans).flatMap(({ scopeSpans }) =>
    scopeSpans.flatMap(({ spans }) => spans),
  );
}

/** A fake collector that records messages and responds with the given statuses in order, repeating the last. */
class Collector {
  readonly messages: string[] = [];
  readonly authorized: unknown[] = [];
  readonly #server: Server;
  readonly #statuses: (number | 'nothing')[];

  constructor(statuses: (number | 'nothing')[] = [200]) {
    this.#statuses = statuses;
    this.#server = createServer((request, response) => void this.#handle(request, response)).listen(0, '127.0.0.1');
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.messages.push(await text(request));
    this.authorized.push(request.headers['authorization']);
    const statusCode = this.#statuses.length > 1 ? this.#statuses.shift() : this.#statuses[0];
    if (typeof statusCode === 'number')
      response.writeHead(statusCode, { 'content-type': 'application/json' }).end('{}');
  }

  async url(): Promise<string> {
    if (!this.#server.listening) await once(this.#server, 'listening');
    const address = this.#server.address();
    return `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}/v1/traces`;
  }

  get spans(): readonly Span[] {
    return this.messages.flatMap(parseSpans);
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}

const createConfig = (url: string): TracesConfig => ({
  url,
  headers: { authorization: Secret.fromText('canary-key') },
  ca: undefined,
  resource: { 'service.name': 'vault' },
  ratio: 1,
  followsCaller: true,
});

describe('request tracing', () => {
  const collector = new Collector();
  let node: TestNode;
  beforeAll(async () => {
    const traces = createConfig(await collector.url());
    node = await startTestNode({ change: (config) => ({ ...config, traces }) });
    await node.call('POST', 'sys/mounts/apps', { body: { type: 'kv' } });
  });
  afterAll(async () => {
    await node.close();
    collector.close();
  });

  const callGrpc = async (parent: string): Promise<unknown> => {
    const method = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService')['Call'];
    if (method === undefined) throw new Error('no Call');
    const client = new Client(node.grpc, ChannelCredentials.createInsecure());
    const metadata = new Metadata();
    metadata.set('x-vault-token', 'wrong');
    metadata.set('traceparent', parent);
    const { path, requestSerialize, responseDeserialize } = method;
    const message = { operation: 'OPERATION_READ', path: 'apps/a' };
    const error = await new Promise<ServiceError | null>((resolve) => {
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, metadata, resolve);
    });
    client.close();
    return error?.code;
  };

  const waitForTrace = async (id: string): Promise<readonly Span[]> => {
    await waitUntil(async () => collector.spans.some((span) => span.traceId === id));
    return collector.spans.filter((span) => span.traceId === id);
  };

  test("exports a request and its steps in the client's trace, revealing only the mount", async () => {
    const body = { password: 'canary-value' };
    await node.call('POST', 'apps/canary-name', { body, headers: { traceparent } });
    const [requestSpan, ...steps] = await waitForTrace(traceId);
    expect(requestSpan).toMatchObject({ name: 'write apps/', kind: 2, parentSpanId: spanId });
    expect(steps.map(({ name }) => name)).toEqual(['confirm-read', 'admit', 'audit', 'handle', 'record', 'respond']);
    expect(steps.every((step) => step.parentSpanId === requestSpan?.spanId)).toBe(true);
    for (const span of [requestSpan, ...steps])
      expect(BigInt(span?.endTimeUnixNano ?? 0) >= BigInt(span?.startTimeUnixNano ?? 1)).toBe(true);
    expect(Math.abs(Number(requestSpan?.endTimeUnixNano) / 1e6 - Date.now())).toBeLessThan(60_000);
    const requestId =
      requestSpan?.attributes?.find(({ key }) => key === 'lockstep.request_id')?.value.stringValue ?? '';
    expect(node.audited).toContain(requestId);
    const exported = collector.messages.join('');
    expect(exported).not.toContain('canary');
    expect(exported).not.toContain(node.rootToken);
    expect(collector.authorized[0]).toBe('canary-key');
  });

  test('exports a rejected gRPC request with its code, and skips unsampled requests', async () => {
    const other = traceId.replace('0af', '1af');
    await node.call('GET', 'apps/a', { token: 'wrong', headers: { traceparent: `00-${other}-${spanId}-00` } });
    const refused = traceId.replace('0af', '2af');
    expect(await callGrpc(`00-${refused}-${spanId}-01`)).toBe(status.PERMISSION_DENIED);
    const [requestSpan] = await waitForTrace(refused);
    expect(requestSpan?.attributes).toContainEqual({ key: 'lockstep.code', value: { stringValue: 'denied' } });
    expect(collector.spans.filter((span) => span.traceId === other)).toEqual([]);
    expect(requestSpan?.attributes).toContainEqual({ key: 'lockstep.transport', value: { stringValue: 'grpc' } });
  });
});

describe('trace export', () => {
  const request = { requestId: 'r', operation: 'read', transport: 'http' } as never;
  const open = (url: string, logged: string[] = []): TraceExporter =>
    new TraceExporter(createConfig(url), {
      node: 'a',
      random: (size) => Buffer.alloc(size, 1),
      wallMs: () => Date.now(),
      log: createLogger({ node: 'node-1', wallMs: () => 0, write: (line) => logged.push(line) }),
    });
  const recordTrace = (traces: TraceExporter): void => {
    const trace = traces.begin(request);
    if (trace !== undefined) traces.end(trace, 'ok');
  };
  const collectors: Collector[] = [];
  afterEach(() => collectors.splice(0).forEach((one) => one.close()));
  const startCollector = (...statuses: (number | 'nothing')[]): Collector => {
    const created = new Collector(statuses);
    collectors.push(created);
    return created;
  };

  test('drops and counts excess traces if the collector hangs', async () => {
    const traces = open(await startCollector('nothing').url());
    for (let at = 0; at < queuedTracesMax + 5; at++) recordTrace(traces);
    expect(traces.counts).toEqual({ sent: 0, dropped: 5 });
    await traces.close();
  });

  test('logs collector errors once and keeps sending new traces', async () => {
    const logged: string[] = [];
    const traces = open(await startCollector(503, 400, 200).url(), logged);
    for (const expected of [
      { sent: 0, dropped: 1 },
      { sent: 0, dropped: 2 },
      { sent: 1, dropped: 2 },
    ]) {
      recordTrace(traces);
      await waitUntil(async () => traces.counts.sent + traces.counts.dropped === expected.sent + expected.dropped);
      expect(traces.counts).toEqual(expected);
    }
    expect(logged).toEqual([expect.stringMatching(/"traces-not-sent".*the collector returned status 503/)]);
    await traces.close();
  });

  test('flushes queued traces on shutdown', async () => {
    const collector = startCollector(200);
    const traces = open(await collector.url());
    recordTrace(traces);
    await traces.close();
    expect(collector.spans).toHaveLength(1);
  });
});

test.each([
  [traceparent, { traceId, spanId, isSampled: true }],
  [traceparent.replace(/1$/, '0'), { traceId, spanId, isSampled: false }],
  [traceparent.replace(/^00/, 'cc') + '-more', { traceId, spanId, isSampled: true }],
  [`${traceparent}-more`, undefined],
  [traceparent.replace(/^00/, 'ff'), undefined],
  [traceparent.toUpperCase(), undefined],
  [`00-${'0'.repeat(32)}-${spanId}-01`, undefined],
  [`00-${traceId}-${'0'.repeat(16)}-01`, undefined],
  ['', undefined],
])('traceparent %s', (value, expected) => {
  expect(parseTraceParent([value])).toEqual(expected);
  expect(parseTraceParent([value, value])).toBeUndefined();
});

describe('the configuration', () => {
  const read = (raw: unknown, env: { readonly [name: string]: string } = {}): TracesConfig | undefined =>
    parseConfig(
      createConfigSectionSchema({ traces: createTracesSchema('node.json', env) }),
      raw === undefined ? {} : { traces: raw },
      'node.json',
    ).traces;
  const OTEL_EXPORTER_OTLP_ENDPOINT = 'http://collector:4318/';

  test('disables tracing unless a collector is set', () => {
    expect(read(undefined)).toBeUndefined();
    expect(read(undefined, { OTEL_SERVICE_NAME: 'vault' })).toBeUndefined();
    for (const off of [{ OTEL_SDK_DISABLED: 'true' }, { OTEL_TRACES_EXPORTER: 'none' }])
      expect(read(undefined, { OTEL_EXPORTER_OTLP_ENDPOINT, ...off })).toBeUndefined();
  });

  test('overrides the OpenTelemetry environment variables', () => {
    const env = {
      OTEL_EXPORTER_OTLP_ENDPOINT,
      OTEL_EXPORTER_OTLP_HEADERS: 'api-key=a%3Db',
      OTEL_SERVICE_NAME: 'vault',
      OTEL_RESOURCE_ATTRIBUTES: 'deployment.environment=prod,service.name=other',
      OTEL_TRACES_SAMPLER: 'parentbased_traceidratio',
      OTEL_TRACES_SAMPLER_ARG: '0.25',
    };
    const found = read(undefined, env);
    expect(found).toMatchObject({
      url: 'http://collector:4318/v1/traces',
      resource: { 'service.name': 'vault', 'deployment.environment': 'prod' },
      ratio: 0.25,
      followsCaller: true,
    });
    expect(found?.headers['api-key']?.revealText()).toBe('a=b');
    const given = { endpoint: 'https://other:4318', service_name: 'mine', sample_ratio: 1 };
    expect(read(given, env)).toMatchObject({
      url: 'https://other:4318/v1/traces',
      resource: { 'service.name': 'mine' },
      ratio: 1,
    });
    expect(read(undefined, { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://a:1/b' })?.url).toBe('http://a:1/b');
  });

  test.each<[unknown, { readonly [name: string]: string }, RegExp]>([
    [{}, {}, /traces.endpoint must name/],
    [{ endpoint: 'collector:4318' }, {}, /traces.endpoint must be a URL/],
    [{ endpoint: 'http://c', sample_ratio: 2 }, {}, /sample_ratio must be a number from 0 to 1/],
    [{ endpoint: 'http://c', headers: { 'a b': 'c' } }, {}, /traces.headers/],
    [{ endpoint: 'http://c', more: 1 }, {}, /unknown keys: more/],
    [undefined, { OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' }, /support only HTTP/],
    [
      undefined,
      { OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_TRACES_SAMPLER: 'jaeger_remote' },
      /OTEL_TRACES_SAMPLER must be one of/,
    ],
    [undefined, { OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_RESOURCE_ATTRIBUTES: 'a' }, /must be of the form/],
  ])('refuses %j', (raw, env, message) => {
    expect(() => read(raw, env)).toThrow(message);
  });
});

/** Needs an OpenTelemetry Collector with the `otlp` receiver and the `file` exporter. */
test('the OpenTelemetry Collector accepts the exported traces', async (context) => {
  const program = process.env['OTELCOL'] ?? 'otelcol-contrib';
  if (spawnSync(program, ['--version'], { stdio: 'ignore' }).status !== 0)
    return context.skip(`${program} is not installed`);
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-otelcol-'));
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = probe.address();
  const port = typeof address === 'object' ? address?.port : 0;
  probe.close();
  const written = join(folder, 'traces.json');
  const config = {
    receivers: { otlp: { protocols: { http: { endpoint: `127.0.0.1:${port}` } } } },
    exporters: { file: { path: written } },
    service: {
      telemetry: { metrics: { level: 'none' } },
      pipelines: { traces: { receivers: ['otlp'], exporters: ['file'] } },
    },
  };
  writeFileSync(join(folder, 'config.yaml'), JSON.stringify(config));
  const collector: ChildProcess = spawn(program, ['--config', join(folder, 'config.yaml')], { stdio: 'ignore' });
  const url = `http://127.0.0.1:${port}/v1/traces`;
  await waitUntil(
    async () =>
      await fetch(url, { method: 'POST' }).then(
        () => true,
        () => false,
      ),
  );
  const node = await startTestNode({ change: (config) => ({ ...config, traces: createConfig(url) }) });
  try {
    await node.call('GET', 'sys/mounts', { headers: { traceparent } });
    await waitUntil(async () => readFileSync(written, 'utf8').includes(traceId));
    const requestSpan = readFileSync(written, 'utf8')
      .split('\n')
      .filter((line) => line !== '')
      .flatMap(parseSpans)
      .find((span) => span.traceId === traceId);
    expect(requestSpan).toMatchObject({ name: 'read sys/', parentSpanId: spanId, kind: 2 });
  } finally {
    await node.close();
    const ended = once(collector, 'exit');
    collector.kill('SIGKILL');
    await ended;
    rmSync(folder, { recursive: true });
  }
});
