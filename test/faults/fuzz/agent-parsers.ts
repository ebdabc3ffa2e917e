import { runInNewContext } from 'node:vm';
import { parseVolumeAttributes } from '@lockstep/agent/csi/volume-attributes';
import { FormatError } from '@lockstep/service/env-file/format-error';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import { StatusError } from '@lockstep/agent/grpc-methods';
import { MappingError, parseMappings } from '@lockstep/agent/run/mappings';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { FuzzGenerator } from './fuzz-generator.ts';
import { stallCpuMsMax } from './stalls.ts';
import type { FuzzOptions, FuzzOutcome } from './run-fuzz.ts';

/** Time after which a parser is interrupted, so that the run can name its input. */
const parseTimeoutMs = 10_000;

const parseAttribute = (name: string) => (text: string) =>
  parseVolumeAttributes({ role: 'a', [name]: text }, { spiffe: undefined });

/** In a frame, each `§` becomes a long repetition of a few pieces. In a piece, `¤` becomes the repetition's number. */
const targets = [
  {
    parse: parseAttribute('files'),
    length: 16_000,
    frames: ['§', '§§', '{§}', 'a: &a []\nb: &b [§]\nc: [§]', 'a: &a {}\nb: &b { <<: [§] }\nc: { <<: [§] }'],
    pieces: [
      '*a,',
      '*b,',
      '&a ',
      '&a¤ a,',
      '¤,',
      'a¤: *a\n',
      '<<: ',
      '- ',
      '? ',
      ': ',
      '!a ',
      '---\n',
      ...'[]{},"|#% \t\n'.split(''),
    ],
  },
  {
    parse: parseAttribute('files'),
    length: 16_000,
    frames: [
      'a: { from: "§§", field: a }',
      ...['ttl: "§§"', 'alt_names: [&a a§,§]', 'ip_sans: [§]'].map(
        (setting) => `a: { from: a/issue/a, format: pem, ${setting} }`,
      ),
    ],
    pieces: ['/issue/', 'a/', '*a,', '1h', '::1,', ...'a1./, '.split('')],
  },
  {
    parse: parseAttribute('spiffe'),
    length: 1_000_000,
    frames: ['§§', '§/role/§'],
    pieces: ['/role/', 'a/', 'a', '.', '!'],
  },
  {
    parse: parseEnvFile,
    length: 100_000,
    frames: ['§§', 'A=§§', 'A="§§'],
    pieces: ['A¤=a\n', 'export ', '${A}', '${A:-', ...'A=\'"\\#$( \t\r\n'.split('')],
  },
  {
    parse: (text: string) => parseMappings([{ name: 'a', text }], []),
    length: 300_000,
    frames: ['§', '§§', 'VAULT_§=a/b#c'],
    pieces: ['A¤=a/b#c\n', 'PROXY', 'a/', ...'A=/# \n'.split('')],
  },
];

/** Gives the agent's parsers repetitive text, which exposes costs that grow faster than its length. */
export function fuzzAgentParsers(
  { seconds, seed }: Pick<FuzzOptions, 'seconds' | 'seed'>,
  report: (line: string) => void,
): FuzzOutcome {
  const failures: string[] = [];
  const untilMs = performance.now() + seconds * 1000;
  let sent = 0;
  let longestMs = 0;
  while (performance.now() < untilMs) {
    const generator = new FuzzGenerator(seed, ++sent);
    const { parse, length, frames, pieces } = generator.pick(targets);
    const frame = generator.pick(frames);
    const units: string[] = [];
    const text = frame.replaceAll('§', () => {
      const unit = [
        generator.pick(pieces),
        ...generator.arrayUpTo(generator.pick([0, 3]), () => generator.pick(pieces)),
      ].join('');
      units.push(unit);
      return repeatUnit(unit, length / (frame.split('§').length - 1) / generator.pick([1, 1, 4, 16]));
    });
    const input = `${text.length} characters from ${JSON.stringify([frame, ...units])}`;
    const startedMs = readOwnThreadCpuMs();
    try {
      runInNewContext('parse(text)', { parse, text }, { timeout: parseTimeoutMs });
    } catch (error) {
      const expected = parse === parseEnvFile ? [SyntaxError] : [StatusError, FormatError, MappingError];
      if (!expected.some((type) => error instanceof type)) failures.push(`${String(error)}: ${input}`);
    }
    const cpuMs = Math.round(readOwnThreadCpuMs() - startedMs);
    longestMs = Math.max(longestMs, cpuMs);
    if (cpuMs > stallCpuMsMax) failures.push(`${cpuMs} ms of CPU to parse ${input}`);
  }
  report(`agent, ${sent} generated texts: longest stall ${longestMs} ms`);
  return { sent, failures };
}

function repeatUnit(unit: string, length: number): string {
  if (!unit.includes('¤')) return unit.repeat(length / unit.length);
  let text = '';
  for (let count = 0; text.length < length; count++) text += unit.replaceAll('¤', String(count));
  return text;
}
