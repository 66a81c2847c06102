/** The JavaScript heap limit of each replica, which excludes buffers. Scenarios send more data than this. */
export const heapMegabytes = 64;

/** Half the usual amounts of log that a replica keeps in memory, in their usual proportions. */
export const smallHeapTunables = {
	checkpointBytes: 4_194_304,
	backlogBytes: 8_388_608,
	retainBytes: 2_097_152,
};
