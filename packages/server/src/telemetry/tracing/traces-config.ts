import { isObject } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import type { ConfigReader } from '../../node/config-reader.ts';
import type { Attributes } from './otlp.ts';
import type { TracesConfig } from './traces.ts';

type Environment = { readonly [name: string]: string | undefined };

const keys = ['endpoint', 'headers', 'ca_file', 'service_name', 'sample_ratio'];

/**
 * Traces are off unless the configuration has `traces`, or the environment names a collector as OpenTelemetry's specification has it
 * (OTEL_EXPORTER_OTLP_ENDPOINT and its kin). The configuration goes before it.
 */
export function readTraces(read: ConfigReader, raw: unknown, env: Environment): TracesConfig | undefined {
  const given = raw === undefined ? {} : read.object(raw, 'traces', keys);
  const isOff = /^true$/i.test(env['OTEL_SDK_DISABLED'] ?? '') || env['OTEL_TRACES_EXPORTER'] === 'none';
  const url = urlOf(read, given['endpoint'], env);
  if (url === undefined && raw !== undefined)
    read.refuse('traces.endpoint', 'must name the collector, as http://host:4318');
  if (url === undefined || (raw === undefined && isOff)) return undefined;
  const named = (name: string): string | undefined =>
    env[`OTEL_EXPORTER_OTLP_TRACES_${name}`] || env[`OTEL_EXPORTER_OTLP_${name}`] || undefined;
  if (given['endpoint'] === undefined && named('PROTOCOL') === 'grpc')
    read.refuse(
      'traces',
      'support only HTTP: set OTEL_EXPORTER_OTLP_PROTOCOL=http/json and the port for it (4318), or OTEL_TRACES_EXPORTER=none',
    );
  const caFile = given['ca_file'] ?? named('CERTIFICATE');
  const name = given['service_name'] ?? (env['OTEL_SERVICE_NAME'] || undefined);
  const resource = pairs(read, 'OTEL_RESOURCE_ATTRIBUTES', env['OTEL_RESOURCE_ATTRIBUTES']);
  return {
    url,
    headers: headersOf(read, given['headers'], named('HEADERS')),
    ca: caFile === undefined ? undefined : read.file(caFile, 'traces.ca_file'),
    resource: {
      'service.name': 'lockstep',
      ...resource,
      ...(name === undefined ? {} : { 'service.name': read.text(name, 'traces.service_name') }),
    },
    ...samplerOf(read, given['sample_ratio'], env),
  };
}

function urlOf(read: ConfigReader, given: unknown, env: Environment): string | undefined {
  const whole = given === undefined ? env['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT'] || undefined : undefined;
  const common = given ?? (env['OTEL_EXPORTER_OTLP_ENDPOINT'] || undefined);
  if (whole === undefined && common === undefined) return undefined;
  const text = read.match(whole ?? common, 'traces.endpoint', /^https?:\/\/[^\s@]+$/, 'a URL such as http://host:4318');
  return whole === undefined ? `${text.replace(/\/+$/, '')}/v1/traces` : text;
}

function headersOf(read: ConfigReader, given: unknown, fromEnv: string | undefined): TracesConfig['headers'] {
  if (given !== undefined && !isObject(given)) return read.refuse('traces.headers', 'must be an object of strings');
  const headers = given ?? pairs(read, 'OTEL_EXPORTER_OTLP_HEADERS', fromEnv);
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => {
      const isSendable =
        /^[\w!#$%&'*+.^`|~-]+$/.test(name) && typeof value === 'string' && /^[\t\x20-\x7e]*$/.test(value);
      return isSendable
        ? [name, Secret.fromText(value)]
        : read.refuse('traces.headers', 'has a name or a value that no header may have');
    }),
  );
}

/** `a=1,b=2`, with values percent-encoded, as W3C's baggage has them. */
function pairs(read: ConfigReader, name: string, text: string | undefined): Attributes {
  const found = (text ?? '').split(',').filter((pair) => pair.trim() !== '');
  return Object.fromEntries(
    found.map((pair) => {
      const [key = '', ...value] = pair.split('=');
      try {
        if (key.trim() !== '' && value.length > 0) return [key.trim(), decodeURIComponent(value.join('=').trim())];
      } catch {
        // Not percent-encoded: refused below, without what it says.
      }
      return read.refuse(name, 'must be of the form name=value,name=value');
    }),
  );
}

const samplers: {
  readonly [name: string]: Pick<TracesConfig, 'followsCaller'> & { readonly ratio: number | undefined };
} = {
  always_on: { followsCaller: false, ratio: 1 },
  always_off: { followsCaller: false, ratio: 0 },
  traceidratio: { followsCaller: false, ratio: undefined },
  parentbased_always_on: { followsCaller: true, ratio: 1 },
  parentbased_always_off: { followsCaller: true, ratio: 0 },
  parentbased_traceidratio: { followsCaller: true, ratio: undefined },
};

function samplerOf(
  read: ConfigReader,
  given: unknown,
  env: Environment,
): Pick<TracesConfig, 'ratio' | 'followsCaller'> {
  const isRatio = (value: unknown): value is number => typeof value === 'number' && value >= 0 && value <= 1;
  if (given !== undefined)
    return isRatio(given)
      ? { ratio: given, followsCaller: true }
      : read.refuse('traces.sample_ratio', 'must be a number from 0 to 1');
  const name = env['OTEL_TRACES_SAMPLER'] || 'parentbased_always_on';
  const sampler = Object.hasOwn(samplers, name) ? samplers[name] : undefined;
  if (sampler === undefined)
    return read.refuse('OTEL_TRACES_SAMPLER', `must be one of ${Object.keys(samplers).join(', ')}`);
  const ratio = sampler.ratio ?? Number(env['OTEL_TRACES_SAMPLER_ARG'] || 1);
  return isRatio(ratio)
    ? { ...sampler, ratio }
    : read.refuse('OTEL_TRACES_SAMPLER_ARG', 'must be a number from 0 to 1');
}
