import type { Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  type Fields,
  type FieldSpecs,
  type FieldSpec,
  type FieldValues,
  integerField,
  isObject,
  parseFields,
  textField,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { mapWithDeadline } from './map-with-deadline.ts';
import { keyNameField } from './input-fields.ts';

/** Maximum items per batch request. It bounds the size of the response, which contains a result for every item. */
export const batchItemsMax = 10_000;

type RawItem = { readonly [name: string]: unknown };
export type Batch = readonly RawItem[];

/** Declares the `batch_input` field, which carries multiple inputs with the fields `itemFields` in one request. */
export function createBatchInputField(itemFields: Fields): FieldSpec<Batch | undefined> {
  return {
    type: 'list',
    description: 'List of items with the fields of a single request; the corresponding top-level fields are ignored',
    isRequired: false,
    initial: undefined,
    itemFields,
    parse: (name, raw) => {
      if (!Array.isArray(raw)) throw fieldError(name, 'must be a list of objects');
      if (raw.length === 0) throw new LockstepError('invalid-input', 'missing batch input to process');
      if (raw.length > batchItemsMax) throw fieldError(name, `must have at most ${batchItemsMax} items`);
      return raw.map((item: unknown, at) => {
        if (!isObject(item)) throw fieldError(`${name}[${at}]`, 'must be an object');
        return item;
      });
    },
  };
}

/** Common fields of batch requests that let the client choose the HTTP status for a partial failure. */
export interface BatchRequest {
  readonly name: string;
  readonly batch_input: Batch | undefined;
  readonly partial_failure_response_code: number;
}
export const createBatchFields = (itemFields: Fields): FieldSpecs<BatchRequest> => ({
  name: keyNameField,
  batch_input: createBatchInputField(itemFields),
  partial_failure_response_code: integerField({
    description: 'HTTP status to return if only some batch items fail; 0 selects 400',
    default: 0,
    max: 599,
  }),
});

export const batchItemReferenceField = textField({
  description: "Client-supplied string that is echoed in the item's result",
  default: '',
});

export interface BatchOptions<S extends Fields> {
  /** The request's abort signal. Processing stops once it is aborted. */
  readonly signal: AbortSignal;
  readonly items: Batch;
  readonly fields: S;
  readonly processItem: (item: FieldValues<S>) => JsonObject | Promise<JsonObject>;
  /** Additional fields to include in the result of a failed item. */
  readonly failureFields?: JsonObject;
}

export interface BatchResults {
  readonly results: readonly JsonObject[];
  readonly failures: number;
}

/** Processes a batch in order. An invalid item produces an error in its own result and does not stop the batch. */
export async function runBatch<S extends Fields>(work: BatchOptions<S>): Promise<BatchResults> {
  let failures = 0;
  const results = await mapWithDeadline(work.signal, work.items, async (item): Promise<JsonObject> => {
    const reference = typeof item['reference'] === 'string' ? item['reference'] : '';
    try {
      return { ...(await work.processItem(parseFields(work.fields, item).values)), reference };
    } catch (fault) {
      if (!(fault instanceof LockstepError) || !isItemError(fault)) throw fault;
      failures += 1;
      return { ...work.failureFields, error: fault.message, reference };
    }
  });
  return { results, failures };
}

function isItemError({ code }: LockstepError): boolean {
  return code === 'invalid-input' || code === 'failed-precondition';
}

/**
 * Builds a batch response as Vault does: status 400 if any item failed, or `failureCode` if it is set and some items
 * succeeded.
 */
export function buildBatchReply({ results, failures }: BatchResults, failureCode: number): Reply {
  const data = { batch_results: results };
  if (failures === 0) return { data };
  const status = failures < results.length && failureCode >= 200 ? failureCode : 400;
  return { data, http: { status, headers: {} } };
}
