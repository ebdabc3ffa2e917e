import type { AutoSeal } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';

/** One entry of `seal` in a node's configuration, with the environment behind it. What is wrong is refused by its name and the rule. */
export interface SealEntry {
  /** The entry's own, or the type: two seals of one type need names. */
  readonly name: string;
  readonly isDev: boolean;
  /** Of the node. */
  readonly dataDirectory: string;
  readonly env: { readonly [name: string]: string | undefined };
  /** As given; else as the first of these variables says. */
  readonly setting: (key: string, ...variables: readonly string[]) => string | undefined;
  readonly required: (key: string, variable: string) => string;
  /** What is in the file that the entry names; else in the one that the variable does. */
  readonly file: (key: string, variable?: string) => string | undefined;
  /** Beside the configuration, where it is not absolute. */
  readonly path: (key: string) => string;
  readonly refuse: (key: string, rule: string) => never;
}

export interface SealWorld {
  readonly random: (size: number) => Buffer;
  readonly wallMs: () => number;
}

/** A seal as one node is configured to use it. */
export interface ConfiguredSeal {
  readonly type: string;
  readonly name: string;
  readonly settings: object;
  /** Asks nobody anything yet. */
  readonly open: (world: SealWorld) => Promise<AutoSeal>;
}

/** A kind of seal that needs no operator. */
export interface SealKind {
  /** As a configuration names it. */
  readonly type: string;
  /** Description of each configuration key, other than `type` and `name`. */
  readonly keys: { readonly [key: string]: string };
  readonly configure: (entry: SealEntry) => ConfiguredSeal;
}

export function defineSeal<S extends object>(spec: {
  readonly type: string;
  readonly keys: SealKind['keys'];
  readonly read: (entry: SealEntry) => S;
  readonly open: (settings: S, world: SealWorld) => AutoSeal | Promise<AutoSeal>;
}): SealKind {
  const { type, keys } = spec;
  return {
    type,
    keys,
    configure: (entry) => {
      const settings = spec.read(entry);
      return { type, name: entry.name, settings, open: async (world) => await spec.open(settings, world) };
    },
  };
}

export function secretOf(text: string | undefined): Secret | undefined {
  return text === undefined ? undefined : Secret.fromText(text);
}
