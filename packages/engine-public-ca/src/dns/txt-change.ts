/** The addition or removal of one value of a TXT record. */
export interface TxtChange {
  readonly action: 'add' | 'remove';
  readonly name: string;
  readonly value: string;
}
