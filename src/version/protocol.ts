/** What members speak to each other: part of the name of each of their libp2p protocols. */
export const meshProtocol = 1;

/** The format of the journal that every version reads. Nodes that read no newer one do not state their format. */
export const baseJournalFormat = 2;
