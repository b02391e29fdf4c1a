/** A cause without its text, as the history stores it. Another version may have stored a kind that this one does not know. */
export interface StoredCause {
  readonly kind: string;
  readonly cluster?: string | undefined;
  /** Absent if it concerns all ports. */
  readonly port?: string | undefined;
  /** How the pods have failed. It is not stored: it only keeps services with different symptoms in separate entries. */
  readonly symptom?: string | undefined;
}
