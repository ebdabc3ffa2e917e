import {
  embeddedValueLengthMax,
  type Extension,
  findExtension,
  isWithinNewValue,
  listPasswords,
  listValueSpans,
} from '@lockstep/contract/contained-values';
import { buildTextFinder, type TextFinder } from '@lockstep/contract/find-texts';
import { isRawNumber, type Json, type JsonObject } from '@lockstep/contract/json';

/** A shorter value appears in other secrets by chance. */
const valueBytesMin = 12;
/** Maximum total length of the values that count anywhere in a text. Each character takes about 100 bytes. */
const embeddedLengthMax = 512 * 1024;
/** Maximum total length of all values. */
const totalLengthMax = 16 * 1024 * 1024;
/** A longer text is searched in overlapping parts of this length, between which the event loop runs. */
const partLength = 8 * embeddedValueLengthMax;

/** The values of a secret's fields, by the name of each field. */
type FieldValues = ReadonlyMap<string, ReadonlySet<string>>;

/** The version that has replaced older ones. */
interface Replacement {
  readonly fields: JsonObject;
  readonly byField: FieldValues;
  readonly all: ReadonlySet<string>;
}

/**
 * The values for which one search looks, each with the first origin that was added. The *values* of a field are its
 * strings and numbers at any depth, and the passwords in them. Add all values before the first `find`.
 */
export class ValueIndex<Origin> {
  readonly #entries = new Map<string, { readonly origin: Origin; readonly extension: Extension | undefined }>();
  readonly #proceed: () => Promise<boolean>;
  #findEmbedded: TextFinder | undefined;
  #embeddedLength = 0;
  #totalLength = 0;

  /** @param proceed - Lets the event loop run. Once it returns false, each method returns early. */
  constructor(proceed: () => Promise<boolean>) {
    this.#proceed = proceed;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** True if a value was left out for lack of room. */
  get isFull(): boolean {
    return this.#embeddedLength > embeddedLengthMax || this.#totalLength > totalLengthMax;
  }

  async listValues(fields: JsonObject): Promise<Replacement> {
    const byField = new Map<string, Set<string>>();
    const all = new Set<string>();
    for (const [field, json] of Object.entries(fields)) {
      const values = new Set<string>();
      byField.set(field, values);
      for (const text of iterateTexts(json)) {
        if (!(await this.#proceed())) return { fields, byField, all };
        const passwords = text.length <= embeddedValueLengthMax ? listPasswords(text) : [];
        for (const value of [text, ...passwords.map((span) => span.value)]) {
          if (Buffer.byteLength(value) < valueBytesMin) continue;
          values.add(value);
          all.add(value);
        }
      }
    }
    return { fields, byField, all };
  }

  /** @param replacement - If set, omits each value that its field still has, or that has only changed its name. */
  async add(fields: JsonObject, describe: (field: string) => Origin, replacement?: Replacement): Promise<void> {
    for (const [field, values] of (await this.listValues(fields)).byField) {
      const kept = replacement?.byField.get(field) ?? replacement?.all;
      const newValue = replacement?.fields[field];
      for (const value of values) {
        if (!(await this.#proceed())) return;
        if (kept?.has(value) === true || this.#entries.has(value)) continue;
        this.#totalLength += value.length;
        if (value.length <= embeddedValueLengthMax) this.#embeddedLength += value.length;
        if (this.isFull) return;
        const extension = typeof newValue === 'string' ? findExtension(value, newValue) : undefined;
        this.#entries.set(value, { origin: describe(field), extension });
      }
    }
  }

  /** Returns the origin of a value that a field contains, if there is one. */
  async find(json: Json | undefined): Promise<Origin | undefined> {
    const findEmbedded = (this.#findEmbedded ??= await this.#buildFinder());
    for (const text of iterateTexts(json)) {
      const whole = this.#entries.get(text);
      if (whole !== undefined) return whole.origin;
      for (let offset = 0; offset < text.length; offset += partLength - embeddedValueLengthMax) {
        if (!(await this.#proceed())) return undefined;
        for (const { start, end, value } of listValueSpans(
          text.slice(offset, offset + partLength),
          Infinity,
          findEmbedded,
        )) {
          const entry = this.#entries.get(value);
          const span = { start: offset + start, end: offset + end };
          if (entry !== undefined && !isWithinNewValue(text, span, entry.extension)) return entry.origin;
        }
      }
    }
    return undefined;
  }

  async #buildFinder(): Promise<TextFinder> {
    const steps = buildTextFinder([...this.#entries.keys()].filter(({ length }) => length <= embeddedValueLengthMax));
    while (await this.#proceed()) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
    return () => [];
  }
}

/** The recursion is bounded by the depth that a secret may have. */
function* iterateTexts(json: Json | undefined): Generator<string> {
  if (typeof json === 'string' || typeof json === 'number') yield String(json);
  else if (isRawNumber(json)) yield json.rawJSON;
  else if (typeof json === 'object' && json !== null)
    for (const inner of Object.values(json)) yield* iterateTexts(inner);
}
